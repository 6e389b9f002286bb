package replycode

// CapaOwnerOnly begins a word of CLIENT CAPA that ends with an address. The proxy that listens there says
// that it reads no replicas. A proxy up to release 108dd9ae says nothing either way.
const CapaOwnerOnly = "owner-only="
