/** The ports on which an image listens for something that our server lacks. Waits probe them all the same. */
import { closeStream, type Connection, writeAll } from "../../_internal/net/byte_stream.ts";
import { REDPANDA_ADMIN } from "../services/broker/definition.ts";
import { RUSTFS_CONSOLE } from "../services/s3/definition.ts";
import { Forwarder } from "../stack/forwarder.ts";
import { HOSTNAME } from "./container_spec.ts";

/** The replies to health checks, by the purpose of the port and the path. */
const PROBES: Readonly<Record<string, Readonly<Record<string, Reply>>>> = {
  [REDPANDA_ADMIN]: {
    "/": { status: "404 Not Found", body: { message: "Not found", code: 404 } },
    "/v1/status/ready": { status: "200 OK", body: { status: "ready" } },
  },
  [RUSTFS_CONSOLE]: {
    "/health": { status: "200 OK", body: { status: "ok" } },
    "/rustfs/console/health": { status: "200 OK", body: { status: "ok" } },
  },
};
const REQUEST_LINE = /^[A-Z]+ (?<path>\/\S*) HTTP\/1/;
const READ_BYTES = 4_096;

interface Reply {
  readonly status: string;
  readonly body: object;
}

function encode({ status, body }: Reply): Uint8Array {
  const json = `${JSON.stringify(body)}\n`;
  const fields =
    `content-type: application/json\r\ncontent-length: ${json.length}\r\nconnection: close`;
  return new TextEncoder().encode(`HTTP/1.1 ${status}\r\n${fields}\r\n\r\n${json}`);
}

/** Lets a client connect. One that then asks for something is refused, by HTTP if it speaks that. */
async function answer(client: Connection, purpose: string, onUse: () => void): Promise<void> {
  const buffer = new Uint8Array(READ_BYTES);
  const text = new TextDecoder().decode(buffer.subarray(0, await client.read(buffer) ?? 0));
  if (text.trim() === "") return;

  const path = REQUEST_LINE.exec(text)?.groups?.["path"];
  const probe = PROBES[purpose]?.[path ?? ""];
  if (probe === undefined) onUse();
  if (path === undefined) return;

  const refusal = { status: "501 Not Implemented", body: { error: `groundwork lacks ${purpose}` } };
  await writeAll(client, encode(probe ?? refusal));
  await client.closeWrite();
  // To close with unread input would reset the connection, and could cost the client its response.
  while (await client.read(buffer) !== null);
}

/**
 * Opens the idle ports of a container, and returns their numbers on this machine by those in the container.
 *
 * @param purposes What each port is for, by its number in the container.
 * @param tell Takes a sentence for the user, once for each port that a client tries to use.
 * @param resources Closes them.
 */
export async function openIdlePorts(
  purposes: Readonly<Record<number, string>>,
  tell: (sentence: string) => void,
  resources: AsyncDisposableStack,
): Promise<Map<number, number>> {
  const ports = new Map<number, number>();
  for (const [target, purpose] of Object.entries(purposes)) {
    let hasTold = false;
    const onUse = (): void => {
      if (!hasTold) tell(`a client asks port ${target} for ${purpose}, which groundwork lacks`);
      hasTold = true;
    };

    // A client that leaves in the middle concerns nobody.
    const serve = (client: Connection) =>
      answer(client, purpose, onUse).catch(() => {}).finally(() => closeStream(client));
    const listener = resources.use(await Forwarder.serve({ hostname: HOSTNAME, port: 0 }, serve));
    ports.set(Number(target), listener.port);
  }
  return ports;
}
