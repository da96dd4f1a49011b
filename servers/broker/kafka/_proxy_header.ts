/** The PROXY protocol of HAProxy, by which a load balancer tells the address that a client dialled. */
import { isIP } from "node:net";
import type { BrokerAddress } from "./address.ts";
import type { PieceReader } from "./protocol/frames.ts";
import { refusal } from "./protocol/kafka_error.ts";

/** The first four bytes of each version, which as lengths are beyond any request's. */
export const PROXY_TEXT = 0x50524f58;
export const PROXY_BINARY = 0x0d0a0d0a;
const MAX_LINE_LENGTH = 107;
const [TCP4, TCP6] = [0x11, 0x21];

/** Reads the rest of a header. It only changes what the broker tells this same connection. */
export async function readProxyHeader(
  reader: PieceReader,
  start: number,
): Promise<BrokerAddress | undefined> {
  const read = async (length: number) => {
    const bytes = await reader.read(length);
    if (bytes === undefined) throw refusal("invalid_request", "the PROXY header is cut off");
    return new DataView(bytes.buffer);
  };
  if (start === PROXY_TEXT) {
    let line = "";
    while (!line.endsWith("\r\n")) {
      if (line.length > MAX_LINE_LENGTH) {
        throw refusal("invalid_request", "the PROXY line is too long");
      }
      line += String.fromCharCode((await read(1)).getUint8(0));
    }
    const [, , , hostname = "", , port] = line.split(" ");
    return isIP(hostname) ? { hostname, port: Number(port) & 0xffff } : undefined;
  }
  const header = await read(12);
  const body = await read(header.getUint16(10));
  const family = header.getUint8(9);
  if (family === TCP4 && body.byteLength >= 12) {
    return { hostname: new Uint8Array(body.buffer, 4, 4).join("."), port: body.getUint16(10) };
  }
  if (family !== TCP6 || body.byteLength < 36) return undefined;
  const groups = Array.from({ length: 8 }, (_, i) => body.getUint16(16 + 2 * i).toString(16));
  return { hostname: groups.join(":"), port: body.getUint16(34) };
}
