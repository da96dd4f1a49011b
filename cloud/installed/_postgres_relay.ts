/** Passes the bytes of clients on to one running PostgreSQL, and its responses back. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { isSameSecret } from "../../_internal/net/secret.ts";
import { LOCAL_SECRET_PARAMETER } from "../../servers/common/postgres_settings.ts";
import { deadline } from "../../_internal/time.ts";
import {
  endOfMessage,
  HEADER_BYTES,
  joinMessages,
  SSL_REQUEST,
} from "../services/postgres/internal.ts";
import type { LinkFilter } from "./_link_filter.ts";
import type { Postmaster } from "./_postmaster.ts";
import type { UnknownNames } from "./_unknown_names.ts";

/** A startup message begins with its length and the protocol's version. */
const PARAMETERS_OFFSET = 8;
const PROTOCOL_MAJOR = 3;
/** How long a login may go on with a server that has been replaced. */
const LOGIN_GRACE_MS = 5_000;

/** Options of a {@linkcode PostgresRelay}. */
export interface RelayOptions {
  /** A client that sends it in its startup message needs no password. */
  readonly localSecret: string | undefined;
  readonly unknownNames: UnknownNames | undefined;
  /** Hears that bytes have passed. */
  readonly onUse: () => void;
  /** Returns the filter for a client that has sent its startup message. */
  readonly createFilter: () => LinkFilter;
}

/** Returns nothing for a request to cancel. */
function parametersOf(startup: Buffer): Map<string, string> | undefined {
  if (startup.readUInt16BE(4) !== PROTOCOL_MAJOR) return undefined;
  const words = startup.toString("utf8", PARAMETERS_OFFSET).split("\0");
  const parameters = new Map<string, string>();
  for (let at = 0; words[at]; at += 2) parameters.set(words[at]!, words[at + 1] ?? "");
  return parameters;
}

function withParameters(startup: Buffer, parameters: Map<string, string>): Buffer {
  const body = Buffer.from(`${[...parameters].flat().join("\0")}\0\0`);
  const message = Buffer.concat([startup.subarray(0, PARAMETERS_OFFSET), body]);
  message.writeUInt32BE(message.length);
  return message;
}

/** Returns a function that takes a stream's chunks, and returns the whole messages that each completes. */
function messageCutter(): (chunk: Buffer) => Buffer | undefined {
  let chunks: Buffer[] = [];
  let missingBytes = HEADER_BYTES;
  return (chunk) => {
    chunks.push(chunk);
    missingBytes -= chunk.length;
    if (missingBytes > 0) return undefined;

    const bytes = joinMessages(chunks);
    const endOf = (at: number) =>
      at + HEADER_BYTES > bytes.length ? at + HEADER_BYTES : endOfMessage(bytes, at);
    let end = 0;
    while (endOf(end) <= bytes.length) end = endOf(end);
    missingBytes = endOf(end) - bytes.length;
    chunks = end < bytes.length ? [bytes.subarray(end)] : [];
    return end > 0 ? bytes.subarray(0, end) : undefined;
  };
}

export class PostgresRelay {
  readonly postmaster: Postmaster;
  readonly #options: RelayOptions;
  /** The connections to the server, each with whether it is encrypted. */
  readonly #servers = new Map<Socket, boolean>();
  #isHeld = false;

  constructor(postmaster: Postmaster, options: RelayOptions) {
    this.postmaster = postmaster;
    this.#options = options;
  }

  /** Serves a session's link, which brings a startup message first and takes only whole messages. */
  serve(link: Duplex, isAuthenticated: boolean): void {
    link.once("data", (chunk: Buffer) => {
      link.pause();
      const startup = chunk.subarray(0, chunk.readUInt32BE());
      if (chunk.length > startup.length) link.unshift(chunk.subarray(startup.length));
      this.#logIn(link, startup, isAuthenticated).catch(() => link.destroy());
    });
  }

  /** Runs to its end at once for a request to cancel, whose client may not wait. */
  async #logIn(link: Duplex, given: Buffer, isAuthenticated: boolean): Promise<void> {
    const { localSecret, unknownNames } = this.#options;
    const parameters = parametersOf(given);
    const secret = parameters?.get(LOCAL_SECRET_PARAMETER);
    const isLocal = localSecret !== undefined && secret !== undefined &&
      isSameSecret(secret, localSecret);
    const isChanged = parameters?.delete(LOCAL_SECRET_PARAMETER);

    const user = parameters?.get("user");
    const database = parameters?.get("database") || user;
    if (user && database && unknownNames?.has(user, database)) {
      // If that fails, the server's own refusal of the login says more than a closed connection.
      await unknownNames.create(user, database).catch(() => {});
    }
    if (link.destroyed) return;

    const server = this.#dial(isAuthenticated || isLocal, false);
    server.write(isChanged ? withParameters(given, parameters!) : given);
    this.#join(link, server, messageCutter(), this.#options.createFilter());
  }

  /** Serves a client that has been told to begin its handshake, which the server then carries out itself. */
  serveEncrypted(client: Socket): void {
    const request = Buffer.alloc(PARAMETERS_OFFSET);
    request.writeUInt32BE(request.length);
    request.writeUInt32BE(SSL_REQUEST, 4);
    const server = this.#dial(false, true);
    server.write(request);

    // The client has had the server's consent from us. Its handshake must not reach the server before that.
    const refuse = () => client.destroy();
    server.once("close", refuse).once("data", () => {
      server.off("close", refuse);
      if (client.destroyed) server.destroy();
      else this.#join(client, server, (chunk) => chunk);
    });
  }

  /** Serves a client that has begun its handshake without asking. The server decides whether it takes that. */
  serveDirect(client: Socket): void {
    this.#join(client, this.#dial(false, true), (chunk) => chunk);
  }

  #dial(isTrusted: boolean, isEncrypted: boolean): Socket {
    const server = this.postmaster.dial(isTrusted).on("error", () => {});
    if (this.#isHeld) server.cork();
    this.#servers.set(server, isEncrypted);
    return server.once("close", () => this.#servers.delete(server));
  }

  #join(
    client: Duplex,
    server: Socket,
    cut: (chunk: Buffer) => Buffer | undefined,
    filter?: LinkFilter,
  ): void {
    const { onUse } = this.#options;
    client.on("data", (chunk: Buffer) => {
      onUse();
      try {
        if (!server.write(filter?.take(chunk) ?? chunk)) client.pause();
      } catch {
        // The server would end a connection with such a message too.
        client.destroy();
      }
    });
    server.on("data", (chunk: Buffer) => {
      onUse();
      const whole = cut(chunk);
      if (whole !== undefined && !client.write(whole)) server.pause();
    });
    client.on("drain", () => server.resume()).resume();
    server.on("drain", () => client.resume());

    client.once("close", () => server.end(() => server.destroy()));
    server.once("close", () => {
      onUse();
      client.end(() => client.destroy());
    });
  }

  /** Keeps requests from the server until the result is disposed of. */
  hold(): Disposable {
    this.#isHeld = true;
    for (const server of this.#servers.keys()) server.cork();
    return {
      [Symbol.dispose]: () => {
        this.#isHeld = false;
        for (const server of this.#servers.keys()) server.uncork();
      },
    };
  }

  /** Waits until the sessions have moved to another server. Encrypted connections cannot, and are closed. */
  async drain(): Promise<void> {
    const closed = [...this.#servers].map(([server, isEncrypted]) => {
      if (isEncrypted) server.destroy();
      return once(server, "close").catch(() => {});
    });
    await deadline(Promise.all(closed), LOGIN_GRACE_MS, () => {});
  }
}
