import type { ByteStream } from "./byte_stream.ts";

/** Writes all bytes, since one `write()` may take only some. */
export async function writeAll(
  stream: Pick<ByteStream, "write">,
  bytes: Uint8Array,
): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    done += await stream.write(done === 0 ? bytes : bytes.subarray(done)) ?? bytes.length - done;
  }
}
