// The binary format of COPY: a header, each row as a count and sized values, and the count -1.
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";

/** The signature, no flags, and no extension. */
export const BINARY_HEADER = Buffer.from("PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0", "latin1");
/** The signature, and the flags that a reader must understand. */
const FIXED_BYTES = 13;

export function* readBinary(data: Buffer): Generator<(Uint8Array | null)[]> {
  if (!data.subarray(0, FIXED_BYTES).equals(BINARY_HEADER.subarray(0, FIXED_BYTES))) {
    throw new SqlError("22P04", "COPY file signature not recognized");
  }
  let at = FIXED_BYTES + 2;
  const take = (count: number) => {
    if (count < 0 || at + count > data.length) {
      throw new SqlError("22P04", "unexpected EOF in COPY data");
    }
    return data.subarray(at, at += count);
  };
  const sized = () => {
    const length = take(4).readInt32BE();
    return length === -1 ? null : take(length);
  };
  sized();
  for (let length; at < data.length && (length = take(2).readInt16BE()) !== -1;) {
    yield Array.from({ length }, sized);
  }
  if (at < data.length) throw new SqlError("22P04", "received copy data after EOF marker");
}
