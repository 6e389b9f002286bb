"""Writes the sets that README.md describes into the directory given as the argument."""

from __future__ import annotations

import gzip
import io
import pickle
import struct
import sys
from pathlib import Path
from typing import Iterator

LENGTH = struct.Struct("<I")
ROWS = ["airports-json", "quakes-json", "strikes-php", "verbs-pickle"]

# Protobuf's wire types.
VARINT = 0
DELIMITED = 2


class Verb:
    """Takes the fields of a pickled Django model."""

    id: int
    category: int
    words: str
    related: list[int]
    definition: str

    def __init__(self, *_: object) -> None:
        pass


class VerbReader(pickle.Unpickler):
    """Imports nothing that a pickle names, so it needs no Django and runs no foreign code."""

    def find_class(self, module: str, name: str) -> type:
        return Verb


def read(name: str) -> Iterator[bytes]:
    with gzip.open(Path(__file__).with_name(f"{name}.rec.gz")) as file:
        while header := file.read(LENGTH.size):
            yield file.read(LENGTH.unpack(header)[0])


def varint(number: int) -> bytes:
    if number < 0x80:
        return bytes([number])
    return bytes([(number & 0x7F) | 0x80]) + varint(number >> 7)


def field(number: int, value: int | bytes) -> bytes:
    if not value:
        return b""  # proto3 leaves defaults out
    if isinstance(value, int):
        return varint((number << 3) | VARINT) + varint(value)
    return varint((number << 3) | DELIMITED) + varint(len(value)) + value


def protobuf(pickled: bytes) -> bytes:
    verb: Verb = VerbReader(io.BytesIO(pickled)).load()

    return (
        field(1, verb.id)
        + field(2, verb.category)
        + field(3, verb.words.encode())
        + field(4, b"".join(map(varint, verb.related)))
        + field(5, verb.definition.encode())
    )


def main(target: Path) -> None:
    sets = {name: list(read(name)) for name in [*ROWS, "manual-html"]}
    sets["verbs-protobuf"] = [protobuf(record) for record in sets["verbs-pickle"]]

    # Each source comes once, or a measured record could have its twin among the training records.
    turns = zip(*(sets[name] for name in ROWS))
    sets["mixed"] = [record for turn in turns for record in turn]

    target.mkdir(parents=True, exist_ok=True)
    for name, records in sets.items():
        content = b"".join(LENGTH.pack(len(record)) + record for record in records)
        (target / f"{name}.rec").write_bytes(content)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
