import type { RpcStream } from "../rpc/mod.ts";
import { RaftError } from "./errors.ts";

/** Connects to a TCP port or a Unix socket. */
export async function dial(
  place: { hostname: string; port: number } | { path: string },
): Promise<RpcStream> {
  if ("path" in place) return await Deno.connect({ transport: "unix", ...place });
  const connection = await Deno.connect(place);
  connection.setNoDelay(true);
  return connection;
}

export async function writeAll(stream: RpcStream, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    done += await stream.write(bytes.subarray(done)) ?? bytes.length - done;
  }
}

/** Splits `host:port`; hosts of IPv6 stand in brackets. */
export function parseAddress(address: string): { hostname: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  if (match === null || port > 65535) {
    throw new RaftError(
      "invalid_argument",
      `"${address}" is not an address such as localhost:8001`,
    );
  }
  return { hostname: match[1] ?? (match[2] || "0.0.0.0"), port };
}
