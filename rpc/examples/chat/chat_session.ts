import { format as formatSize } from "@std/fmt/bytes";
import { type ClientDuplexStream, grpcClient, GrpcError, status } from "../../grpc/mod.ts";
import { chatService, JOINED, type Message } from "./_schema.ts";
import type { Screen } from "./_terminal.ts";

/** Options of {@linkcode runChatSession}. */
export interface ChatSessionOptions {
  /** The server, as `localhost:50051`. */
  server: string;
  /** Who speaks. */
  user: string;
  /** Where the chat is shown and typed. */
  screen: Screen;
  /** The clock, in milliseconds since 1970. @default {Date.now} */
  now?: () => number;
}

const HELP = [
  "/join ROOM       takes part in a room",
  "/history [N]     shows the latest messages of the room",
  "/upload FILE     sends a file",
  "/quit            leaves",
];
const CHUNK_BYTES = 16_384;
/** Progress is told when it passes a multiple of this. */
const PROGRESS_PERCENT = 45;

/** A chat as one person has it: commands and messages in, what others say out. */
class ChatSession {
  readonly #options: ChatSessionOptions;
  // deno-lint-ignore no-explicit-any -- the service's types are in its .proto file
  readonly #client: any;
  #call: ClientDuplexStream<Partial<Message>, Message> | undefined;
  #room: string | undefined;
  #joined: (() => void) | undefined;
  #isLeaving = false;

  // deno-lint-ignore no-explicit-any -- as above
  constructor(options: ChatSessionOptions, client: any) {
    this.#options = options;
    this.#client = client;
  }

  async run(): Promise<void> {
    const { screen } = this.#options;
    for await (const line of screen.lines()) {
      const text = line.trim();
      if (text === "/quit") break;
      try {
        if (text !== "") await this.#obey(text);
      } catch (error) {
        screen.print(describe(error));
      }
    }
    this.#isLeaving = true;
    await this.#call?.end();
    await this.#call?.status;
    screen.print("Disconnected.");
  }

  async #obey(text: string): Promise<void> {
    const { screen, user } = this.#options;
    const [, command, rest = ""] = /^(\/\S+)\s*(.*)$/s.exec(text) ?? [];
    if (command === undefined) {
      if (this.#room === undefined) screen.print("Join a room first: /join general");
      else await this.#call!.write({ room: this.#room, user, text });
      return;
    }
    if (command === "/join" && rest !== "") return await this.#join(rest);
    if (command === "/history") return await this.#history(rest);
    if (command === "/upload" && rest !== "") return await this.#upload(rest);
    if (command !== "/help") screen.print(`There is no command ${text}`);
    for (const line of HELP) screen.print(line);
  }

  async #join(room: string): Promise<void> {
    const { user } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#joined = resolve;
    if (this.#call === undefined) {
      this.#call = this.#client.chat() as ClientDuplexStream<Partial<Message>, Message>;
      this.#listen(this.#call);
    }
    await this.#call.write({ room, user });
    await promise;
  }

  /** Shows what comes until the call ends. */
  async #listen(call: ClientDuplexStream<Partial<Message>, Message>): Promise<void> {
    const { screen } = this.#options;
    try {
      for await (const { event, room, user, text } of call) {
        if (event !== JOINED) {
          screen.print(`[${user}] ${text}`);
          continue;
        }
        this.#room = room;
        screen.print(`Joined room: ${room}`);
        this.#joined?.();
      }
      if (!this.#isLeaving) screen.print("The server has ended the chat");
    } catch (error) {
      screen.print(describe(error));
    }
    this.#call = this.#room = undefined;
    this.#joined?.();
  }

  async #history(count: string): Promise<void> {
    const { screen, now = Date.now } = this.#options;
    if (this.#room === undefined) return screen.print("Join a room first: /join general");
    if (!/^\d{0,9}$/.test(count)) return screen.print("/history takes a number of messages");
    const request = { room: this.#room, limit: Number(count) };
    for await (const { user, text, sentAtMs } of this.#client.getHistory(request)) {
      screen.print(`[${user}] (${formatAge(now() - Number(sentAtMs))}) ${text}`);
    }
  }

  async #upload(path: string): Promise<void> {
    const { screen } = this.#options;
    const name = path.replace(/.*[/\\]/s, "");
    using file = await Deno.open(path);
    const { size } = await file.stat();
    const chunks = async function* () {
      yield { name };
      const buffer = new Uint8Array(CHUNK_BYTES);
      let sent = 0;
      for (let count = await file.read(buffer); count !== null; count = await file.read(buffer)) {
        yield { data: buffer.slice(0, count) };
        const before = Math.floor(sent / size * 100);
        sent += count;
        const percent = Math.floor(sent / size * 100);
        const hasPassed =
          Math.floor(percent / PROGRESS_PERCENT) > Math.floor(before / PROGRESS_PERCENT);
        if (hasPassed && percent < 100) screen.print(`Uploading... ${percent}%`);
      }
    };
    const stored = await this.#client.uploadFile(chunks());
    screen.print(`Uploaded: ${stored.name} (${formatSize(Number(stored.sizeBytes))})`);
  }
}

/**
 * Runs a chat until its person quits or the input ends.
 *
 * @throws {GrpcError} `UNAVAILABLE` if the server can't be reached.
 */
export async function runChatSession(options: ChatSessionOptions): Promise<void> {
  const client = grpcClient(await chatService(), options.server);
  await using _client = client;
  // Before there is a prompt: somebody who can't be heard should know.
  const probe = { room: "general", limit: 1 };
  for await (const _ of client.getHistory!(probe, { timeoutMs: 10_000 }));
  await new ChatSession(options, client).run();
}

function describe(error: unknown): string {
  if (error instanceof GrpcError) {
    return error.code === status.UNAVAILABLE ? "The server has gone" : `Refused: ${error.details}`;
  }
  return error instanceof Error ? error.message : String(error);
}

/** How long ago something was: `10 min ago`. */
function formatAge(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return "just now";
  if (minutes < 60) return `${minutes} min ago`;
  const hours = Math.floor(minutes / 60);
  if (hours < 24) return `${hours} h ago`;
  const days = Math.floor(hours / 24);
  return days === 1 ? "1 day ago" : `${days} days ago`;
}
