/** Small arrays that share a buffer, because a buffer of its own costs more than the rest of a command's encoding. */

const SLAB_BYTES = 8 << 10;

/**
 * Cuts small arrays from a shared buffer, the slab. An array keeps its whole slab alive, so all arrays of one allocator
 * should be short-lived.
 */
export class SlabAllocator {
  #slab = new ArrayBuffer(0);
  #free = 0;

  /** Returns an array of this many zeros. */
  allocate(bytes: number): Uint8Array {
    if (bytes > SLAB_BYTES / 4) return new Uint8Array(bytes);
    if (bytes > this.#free) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#free = SLAB_BYTES;
    }
    this.#free -= bytes;
    return new Uint8Array(this.#slab, this.#free, bytes);
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
