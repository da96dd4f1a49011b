import type { ByteStream } from "./tcp_transport.ts";

/** Connects to a TCP port or a Unix socket. */
export async function dial(
  place: { hostname: string; port: number } | { path: string },
): Promise<ByteStream> {
  if ("path" in place) return await Deno.connect({ transport: "unix", ...place });
  const connection = await Deno.connect(place);
  connection.setNoDelay(true);
  return connection;
}

export async function writeAll(stream: ByteStream, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    done += await stream.write(bytes.subarray(done)) ?? bytes.length - done;
  }
}
