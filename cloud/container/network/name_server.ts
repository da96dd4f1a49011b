/** A container's DNS server (RFC 1035): it knows its neighbours, and passes other names on. */
import { createSocket } from "node:dgram";
import { systemClock } from "../../../_internal/time.ts";
import { socketIn } from "../linux/call_chain.ts";
import { AsyncFd } from "../linux/poller.ts";
import { check, type Fd, raw } from "../linux/sys.ts";
import { addressBytes, parseAddress, socketAddress } from "./addresses.ts";

/** The address in the container's own namespace, where Docker has it too. */
export const NAME_SERVER = "127.0.0.11";
const TYPE_A = 1, SERVER_FAILURE = 2, TTL_SECONDS = 10, UPSTREAM_TIMEOUT_MS = 2_000;
const MAX_PENDING = 64, MAX_ANSWERS = 24;

export interface Zone {
  /** The addresses of a name in lower case; none if it is not a container's. */
  lookUp(name: string): string[];
  upstreams(): string[];
}

function questionOf(query: Uint8Array): { name: string; type: number; end: number } | undefined {
  if (query.length < 17 || query[2]! & 0xf8 || query[4] !== 0 || query[5] !== 1) return undefined;
  const labels: string[] = [];
  let at = 12;
  for (; query[at]! > 0 && query[at]! < 64; at += query[at]! + 1) {
    labels.push(String.fromCharCode(...query.subarray(at + 1, at + 1 + query[at]!)));
  }
  if (query[at] !== 0 || at + 5 > query.length) return undefined;
  return {
    name: labels.join(".").toLowerCase(),
    type: query[at + 1]! << 8 | query[at + 2]!,
    end: at + 5,
  };
}

function ask(server: string, query: Uint8Array): Promise<Uint8Array | undefined> {
  const socket = createSocket(server.includes(":") ? "udp6" : "udp4");
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
  const timer = systemClock.after(UPSTREAM_TIMEOUT_MS, () => resolve(undefined));
  socket.on("error", () => resolve(undefined)).on("message", (reply, from) => {
    if (
      from.port === 53 && (from.address === server || server.includes(":")) &&
      reply[0] === query[0] && reply[1] === query[1]
    ) resolve(reply);
  });
  socket.send(query, 53, server);
  return promise.finally(() => {
    timer.cancel();
    socket.close();
  });
}

/** Returns the reply, or nothing for what is not a query. */
export async function answer(query: Uint8Array, zone: Zone): Promise<Uint8Array | undefined> {
  const question = questionOf(query);
  if (question === undefined) return undefined;
  const known = zone.lookUp(question.name);
  for (const server of known.length > 0 ? [] : zone.upstreams()) {
    const reply = await ask(server, query);
    if (reply) return reply;
  }
  const records = (question.type === TYPE_A ? known.slice(0, MAX_ANSWERS) : [])
    .map((
      address,
    ) => [
      0xc0,
      12,
      0,
      TYPE_A,
      0,
      1,
      0,
      0,
      0,
      TTL_SECONDS,
      0,
      4,
      ...addressBytes(parseAddress(address)),
    ]);
  const header = [
    query[0]!,
    query[1]!,
    0x80 | query[2]! & 1,
    0x80 | (known.length > 0 ? 0 : SERVER_FAILURE),
    0,
    1,
    0,
    records.length,
    0,
    0,
    0,
    0,
  ];
  return Uint8Array.from([...header, ...query.subarray(12, question.end), ...records.flat()]);
}

/** Serves until the result is closed. */
export function serveNames(namespace: Fd, zone: Zone): Fd {
  const socket = AsyncFd.from(socketIn(namespace, 2, 2));
  // So that the container can run a DNS server of its own on all addresses.
  raw("setsockopt", socket.fd, 1, 2, Int32Array.of(1), 4);
  const bound = raw("bind", socket.fd, socketAddress(parseAddress(NAME_SERVER), 53), 16);
  if (bound < 0) socket.close();
  check("start the container's DNS server", bound);
  let pending = 0;
  (async () => {
    const buffer = new Uint8Array(1_500);
    while (socket.fd >= 0) {
      await socket.readable();
      const sender = new Uint8Array(16);
      const length = raw(
        "recvfrom",
        socket.fd,
        buffer,
        buffer.length,
        0,
        sender,
        Int32Array.of(16),
      );
      if (length <= 0 || pending >= MAX_PENDING) continue;
      pending++;
      answer(buffer.slice(0, length), zone).then(
        (reply) => reply && raw("sendto", socket.fd, reply, reply.length, 0, sender, 16),
        () => {},
      )
        .finally(() => pending--);
    }
  })();
  return socket;
}
