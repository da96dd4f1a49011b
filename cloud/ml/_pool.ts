/** Arrays that tensors have given back, kept for the next step: fresh memory costs a page fault for every 4 KiB. */

const MAX_POOLED_BYTES = 64 * 2 ** 20;
/** An estimate of the objects around an array's elements. */
const OVERHEAD_BYTES = 256;

const pool = new Map<number, Float32Array[]>();
let pooledBytes = 0;

/** Returns an array with arbitrary contents. */
export function allocate(length: number): Float32Array {
  const array = pool.get(length)?.pop();
  if (array === undefined) return new Float32Array(length);
  pooledBytes -= array.byteLength + OVERHEAD_BYTES;
  return array;
}

/** Takes back an array that nothing reads any more. */
export function release(array: Float32Array): void {
  const bytes = array.byteLength + OVERHEAD_BYTES;
  if (bytes > MAX_POOLED_BYTES) return;
  if (pooledBytes + bytes > MAX_POOLED_BYTES) {
    pool.clear();
    pooledBytes = 0;
  }
  pooledBytes += bytes;
  const arrays = pool.get(array.length);
  if (arrays) arrays.push(array);
  else pool.set(array.length, [array]);
}
