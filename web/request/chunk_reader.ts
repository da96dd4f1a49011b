/** The part of a stream's reader that takes a body in. It is far cheaper to make than a stream. */
export interface ChunkReader {
  /** Resolves without a value at the end. */
  read(): Promise<{ value?: Uint8Array | undefined }>;
  /** Gives up the rest. */
  cancel(reason?: unknown): Promise<void>;
}

/** Returns the reader of a body that is at hand. */
export function readerOf(bytes: Uint8Array): ChunkReader {
  const chunks = [bytes];
  return { read: () => Promise.resolve({ value: chunks.pop() }), cancel: () => Promise.resolve() };
}
