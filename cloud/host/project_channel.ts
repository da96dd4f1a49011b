/**
 * A host's project operations for other processes, over a port on 127.0.0.1. Each message is a line of JSON.
 * A client's first line is the token, and the server's is `true`. Then the client sends `{ method, request }`,
 * one at a time, and gets any number of `{ event }` and one `{ result }` or `{ failure }`. The method
 * `interrupt` asks the running operation to give up. `release` ends the talk: its result tells whether the host now ends.
 */
import { LineSplitter } from "../../_internal/bytes/line_splitter.ts";
import { tryParseJson } from "../../_internal/is_json.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { closeStream, type Connection, writeAll } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import { isSameSecret } from "../../_internal/net/secret.ts";
import { deadline, systemClock } from "../../_internal/time.ts";
import { HOSTNAME } from "./container_spec.ts";
import type {
  Caller,
  ProjectEvent,
  ProjectOperations,
  ServiceFailure,
} from "./project_operations.ts";

/** How a host is reached. */
export interface HostAddress {
  readonly port: number;
  readonly token: string;
}

/** The variable that leads Compose's commands to a temporary host. */
export const HOST_VARIABLE = "GROUNDWORK_HOST";

/** A temporary host, with the folder of its data. */
export interface TemporaryHost extends HostAddress {
  readonly folder: string;
}

/** Returns the variable's value. It has no quotes, which a batch file could not set. */
export function formatTemporaryHost({ port, token, folder }: TemporaryHost): string {
  return `${port} ${token} ${folder}`;
}

export function parseTemporaryHost(text: string): TemporaryHost {
  const [port, token = "", ...folder] = text.split(" ");
  return { port: Number(port), token, folder: folder.join(" ") };
}

type Method = keyof ProjectOperations;

interface Reply {
  readonly event?: ProjectEvent;
  readonly result?: unknown;
  readonly failure?: {
    readonly message: string;
    readonly service?: string;
    readonly code?: string;
  };
}

const METHODS: readonly Method[] = [
  "list",
  "up",
  "start",
  "stop",
  "kill",
  "pause",
  "restart",
  "remove",
  "reset",
  "undo",
  "logs",
  "surroundings",
  "peers",
  "console",
  "engine",
  "fork",
];
const READ_BYTES = 16_384;
const MAX_MESSAGE_BYTES = 16_777_216;
/** A client that reads no more is cut off when this many messages wait for it. */
const MAX_UNSENT = 100_000;
/** A host greets at once, unless an init script keeps it busy. */
const GREETING_MS = 60_000;
/** How long commands may go on once the host closes. */
const CLOSE_MS = 5_000;

/** One end of a connection. */
class Line {
  readonly #connection: Connection;
  readonly #splitter = new LineSplitter();
  readonly #received: string[] = [];
  #sent: Promise<void> = Promise.resolve();
  #unsent = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the next message, or undefined at the end. */
  async receive<Message>(): Promise<Message | undefined> {
    while (this.#received.length === 0) {
      const buffer = new Uint8Array(READ_BYTES);
      const count = await this.#connection.read(buffer).catch(() => null);
      if (count === null || this.#splitter.restBytes > MAX_MESSAGE_BYTES) return undefined;
      const lines = this.#splitter.push(buffer.subarray(0, count));
      this.#received.push(...lines.map((line) => new TextDecoder().decode(line)));
    }
    return tryParseJson<Message>(this.#received.shift()!) ?? undefined;
  }

  /** Resolves once the message is written, or cannot be. */
  send(message: unknown): Promise<void> {
    if (++this.#unsent > MAX_UNSENT) this.close();
    const bytes = new TextEncoder().encode(`${JSON.stringify(message)}\n`);
    return this.#sent = this.#sent.then(() => writeAll(this.#connection, bytes))
      .catch(() => this.close()).finally(() => this.#unsent--);
  }

  close(): void {
    closeStream(this.#connection);
  }
}

/** Serves the operations to clients that know its token. */
export class ProjectServer {
  readonly #operations: ProjectOperations;
  readonly #onRelease: () => boolean;
  readonly #token: string = crypto.randomUUID();
  readonly #talks = new Map<Line, Promise<void>>();
  readonly #clients = new Set<Line>();
  #listener: Listener | undefined;

  private constructor(operations: ProjectOperations, onRelease: () => boolean) {
    this.#operations = operations;
    this.#onRelease = onRelease;
  }

  /** @param onRelease Is called when a client has left, and returns whether the host now ends. */
  static async start(
    operations: ProjectOperations,
    onRelease: () => boolean = () => false,
  ): Promise<ProjectServer> {
    const server = new ProjectServer(operations, onRelease);
    server.#listener = await listen({ hostname: HOSTNAME }, (connection) => {
      const line = new Line(connection);
      server.#talks.set(line, server.#talk(line).finally(() => server.#talks.delete(line)));
    });
    return server;
  }

  get address(): HostAddress {
    return { port: this.#listener!.port, token: this.#token };
  }

  get hasClients(): boolean {
    return this.#clients.size > 0;
  }

  /** Shows a line to all clients. */
  tellAll(text: string): void {
    for (const client of this.#clients) client.send({ event: { type: "note", text } });
  }

  /** Takes no more clients, and gives those that it has a moment to finish. */
  async close(): Promise<void> {
    const listener = this.#listener;
    this.#listener = undefined;
    await listener?.close();

    const cutOff = (lines: Iterable<Line>) => [...lines].forEach((line) => line.close());
    cutOff([...this.#talks.keys()].filter((line) => !this.#clients.has(line)));
    const timer = systemClock.after(CLOSE_MS, () => cutOff(this.#talks.keys()));
    await Promise.all(this.#talks.values());
    timer.cancel();
  }

  async #talk(line: Line): Promise<void> {
    const token = await line.receive();
    const isKnown = typeof token === "string" && isSameSecret(token, this.#token);
    if (!isKnown || this.#listener === undefined) return line.close();
    this.#clients.add(line);
    line.send(true);

    const tell: Caller["tell"] = (event) => void line.send({ event });
    const interrupted = new Error("The command was interrupted");
    let current = new AbortController();
    let work: Promise<void> | undefined;
    for (;;) {
      const message = await line.receive<{ method: Method | "interrupt"; request: never }>();
      if (message?.method === "interrupt") {
        current.abort(interrupted);
        continue;
      }
      if (message === undefined || !METHODS.includes(message.method)) break;

      const { method, request } = message;
      current = new AbortController();
      const caller = { tell, signal: current.signal };
      work = this.#answer(line, () => this.#operations[method](request, caller));
    }

    current.abort(interrupted);
    await work;
    this.#clients.delete(line);
    await line.send({ result: this.#onRelease() });
    line.close();
  }

  async #answer(line: Line, run: () => Promise<unknown>): Promise<void> {
    try {
      line.send({ result: await run() });
    } catch (error) {
      const { service, code } = error as ServiceFailure & { code?: string };
      line.send({ failure: { message: messageOf(error), service, code } });
    }
  }
}

/** A connection to a host, which does not end while it has one. */
export interface ProjectClient {
  /** One runs at a time. */
  readonly operations: ProjectOperations;
  /** Ends the connection, and returns whether the host ends too. */
  release(): Promise<boolean>;
}

/** Returns undefined if no host answers. */
export async function connectToHost(
  { port, token }: HostAddress,
): Promise<ProjectClient | undefined> {
  const connection = await dial({ hostname: HOSTNAME, port }).catch(() => undefined);
  if (connection === undefined) return undefined;
  const line = new Line(connection);
  line.send(token);
  const isGreeted = await deadline(line.receive(), GREETING_MS, () => false) === true;
  if (!isGreeted) {
    line.close();
    return undefined;
  }

  async function call(method: string, request: unknown, caller?: Caller): Promise<unknown> {
    caller?.signal.throwIfAborted();
    const interrupt = () => line.send({ method: "interrupt" });
    caller?.signal.addEventListener("abort", interrupt);
    try {
      line.send({ method, request });
      for (;;) {
        const reply = await line.receive<Reply>();
        if (reply === undefined) throw new Error("The process that runs the services has ended");
        if (reply.failure) throw Object.assign(new Error(), reply.failure);
        if (reply.event === undefined) return reply.result;
        caller?.tell(reply.event);
      }
    } finally {
      caller?.signal.removeEventListener("abort", interrupt);
    }
  }

  const calls = METHODS.map((method) => [method, call.bind(undefined, method)]);
  return {
    operations: Object.fromEntries(calls),
    async release(): Promise<boolean> {
      const isEnding = await call("release", undefined).catch(() => false);
      line.close();
      return isEnding === true;
    },
  };
}
