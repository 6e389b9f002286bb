# The image's default. Flags and RINGCACHE_ variables override it; or mount your own file here.
addr: ":7001"
