/** Byte arrays from Node's pool of short buffers. They are plain `Uint8Array`s, so that the store sees one kind of array. */

/** An uninitialized array from Node's buffer pool. The caller must write every byte. */
export function pooledBytes(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}

/** A copy that may be kept. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = pooledBytes(bytes.length);
  copy.set(bytes);
  return copy;
}
