"""A PostgreSQL server in a temporary directory. Child processes find it by the PG* variables."""
import glob
import os
import shutil
import signal
import subprocess
import tempfile
import time

PROGRAMS = os.path.dirname(shutil.which("initdb") or max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
OWNER = "nobody" if os.geteuid() == 0 else None  # it refuses to run as root


class Postgres:
    def __init__(self, port: str) -> None:
        os.environ.update(PGHOST="127.0.0.1", PGPORT=port, PGUSER="site", PGDATABASE="postgres",
                          PATH=PROGRAMS + os.pathsep + os.environ["PATH"])
        self.directory = tempfile.mkdtemp(prefix="ringcache-postgres")
        if OWNER:
            shutil.chown(self.directory, OWNER)

        subprocess.check_output(["initdb", "-D", self.directory, "-U", "site", "--auth=trust", "--no-sync"], user=OWNER, cwd="/")
        self.start()

    def start(self) -> None:
        self.server = subprocess.Popen(["postgres", "-D", self.directory, "-h", "127.0.0.1", "-k", "", "-F"],
                                       user=OWNER, cwd="/", stderr=subprocess.DEVNULL)
        while subprocess.call(["pg_isready", "-q"]) != 0:
            assert self.server.poll() is None, "PostgreSQL has not started"
            time.sleep(0.2)

    def execute(self, statements: str) -> None:
        subprocess.check_output(["psql", "-Xc", statements])

    def stop(self) -> None:
        self.server.send_signal(signal.SIGINT)
        self.server.wait()

    def close(self) -> None:
        self.stop()
        shutil.rmtree(self.directory)
