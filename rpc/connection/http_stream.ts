import { writeAll } from "../../_internal/net/byte_stream.ts";
import type { RpcStream } from "./channel.ts";
import { RpcError } from "../rpc_error.ts";

/** The protocol's name in an `Upgrade` field. */
export const UPGRADE_NAME = "groundwork-rpc";
/** A server that cannot hand over its connection answers 426, or 200 with its page. */
const NO_TUNNEL = /^HTTP\/1\.1 (?:426|200)/;
const STATUS_LINE = /^HTTP\/1\.1 (\d{3})/;
const MAX_HEAD_BYTES = 16_384;

/**
 * Leaves HTTP at a path of a server: by `CONNECT`, as Go's net/rpc does, or by an upgrade where the server has no use for that.
 *
 * @param open Opens a connection to the server.
 * @param openWebSocket Opens a WebSocket, for a server such as `Deno.serve` that hands over no other connection.
 */
export async function leaveHttp(
  open: () => Promise<RpcStream>,
  url: URL,
  headers: Headers,
  openWebSocket?: (address: string) => Promise<RpcStream>,
): Promise<RpcStream> {
  const path = url.pathname === "/" ? "/_rpc_" : url.pathname + url.search;
  let fields = `Host: ${headers.get("host") ?? url.host}\r\n`;
  for (const [name, value] of headers) if (name !== "host") fields += `${name}: ${value}\r\n`;
  const upgrade = `Connection: Upgrade\r\nUpgrade: ${UPGRADE_NAME}\r\n`;
  const tunnel = await ask(
    await open(),
    url,
    `CONNECT ${path} HTTP/1.1\r\n${fields}\r\n`,
  );
  if (typeof tunnel !== "string") return tunnel;
  const upgraded = await ask(
    await open(),
    url,
    `GET ${path} HTTP/1.1\r\n${fields}${upgrade}\r\n`,
  );
  if (typeof upgraded !== "string") return upgraded;

  const refusal = `${url.origin}${url.pathname} responds with ${upgraded}`;
  if (openWebSocket === undefined || !NO_TUNNEL.test(upgraded)) {
    const status = Number(STATUS_LINE.exec(upgraded)?.[1]);
    throw new RpcError("unavailable", refusal, { notStarted: true, ...status > 0 && { status } });
  }
  try {
    return await openWebSocket(url.origin.replace("http", "ws") + path);
  } catch (cause) {
    throw new RpcError("unavailable", refusal, { cause, notStarted: true });
  }
}

/** Sends a request; gives the stream behind a response that agrees, or the status line of one that does not. */
async function ask(connection: RpcStream, url: URL, request: string): Promise<RpcStream | string> {
  try {
    await writeAll(connection, new TextEncoder().encode(request));
    const buffer = new Uint8Array(MAX_HEAD_BYTES);
    for (let end = 0; end < buffer.length;) {
      const count = await connection.read(buffer.subarray(end));
      if (count === null) {
        throw new RpcError("unavailable", `${url.host} ended the connection`, { notStarted: true });
      }
      end += count;
      const head = new TextDecoder("latin1").decode(buffer.subarray(0, end));
      const headEnd = head.indexOf("\r\n\r\n");
      if (headEnd < 0) continue;
      const status = STATUS_LINE.exec(head)?.[1];
      if (status !== (request.startsWith("CONNECT") ? "200" : "101")) {
        connection.close();
        return head.split("\r\n", 1)[0]!;
      }
      return withRest(connection, buffer.slice(headEnd + 4, end));
    }
    throw new RpcError("protocol", `${url.host} sends a response without an end`, {
      notStarted: true,
    });
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** A stream that gives bytes which were read too early first. */
function withRest(stream: RpcStream, early: Uint8Array): RpcStream {
  if (early.length === 0) return stream;
  let rest = early;
  return {
    read(buffer) {
      if (rest.length === 0) return stream.read(buffer);
      const part = rest.subarray(0, buffer.length);
      buffer.set(part);
      rest = rest.subarray(part.length);
      return Promise.resolve(part.length);
    },
    write: (bytes) => stream.write(bytes),
    close: () => stream.close(),
  };
}
