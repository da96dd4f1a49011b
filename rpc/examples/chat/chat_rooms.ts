import { GrpcError, type GrpcServer, type ServerCall, status } from "../../grpc/mod.ts";
import { chatService, JOINED, type Message } from "./_schema.ts";
import { store } from "./_uploads.ts";

/** Options of {@linkcode ChatRooms}. */
export interface ChatRoomsOptions {
  /** Where uploaded files go. @default {"uploads"} */
  uploads?: string;
  /** An uploaded file in bytes. @default {104857600} */
  maxUploadBytes?: number;
  /** Messages that a room keeps for its history. @default {1000} */
  historyMessages?: number;
  /** The clock, in milliseconds since 1970. @default {Date.now} */
  now?: () => number;
}

/** Rooms that are kept; the one that was quiet for longest goes first, if nobody is in it. */
const MAX_ROOMS = 1_000;
const MAX_NAME_CHARACTERS = 64;
const MAX_TEXT_CHARACTERS = 4_096;
/** Messages that wait for a slow client; more end its call. */
const MAX_WAITING = 256;

/** A client's place in a room: what it has not been sent yet. */
class Member {
  #messages: Message[] = [];
  #wake: (() => void) | undefined;
  #isSlow = false;
  #hasLeft = false;

  push(message: Message): void {
    if (this.#messages.length < MAX_WAITING) this.#messages.push(message);
    else this.#isSlow = true;
    this.#wake?.();
  }

  /** Nothing more comes. */
  leave(): void {
    this.#hasLeft = true;
    this.#wake?.();
  }

  /** The next message; `undefined` once all are sent and the client has left. */
  async next(): Promise<Message | undefined> {
    while (true) {
      if (this.#isSlow) throw new GrpcError(status.RESOURCE_EXHAUSTED, "You read too slowly");
      const message = this.#messages.shift();
      if (message !== undefined || this.#hasLeft) return message;
      await new Promise<void>((resolve) => this.#wake = resolve);
      this.#wake = undefined;
    }
  }
}

interface Room {
  readonly members: Set<Member>;
  readonly history: Message[];
}

/**
 * The chat service of `chat.proto`: rooms, their history, and files.
 *
 * @example
 * ```ts
 * import { GrpcServer } from "@groundwork/std/rpc/grpc";
 *
 * const server = new GrpcServer();
 * await new ChatRooms({ uploads: "./files" }).addToServer(server);
 * ```
 */
export class ChatRooms {
  readonly #rooms = new Map<string, Room>();
  readonly #options: Required<ChatRoomsOptions>;

  /** Makes a service without rooms: they appear when they are used. */
  constructor(options: ChatRoomsOptions = {}) {
    this.#options = {
      uploads: "uploads",
      maxUploadBytes: 104_857_600,
      historyMessages: 1_000,
      now: Date.now,
      ...options,
    };
  }

  /** Adds the service to a server. */
  async addToServer(server: GrpcServer): Promise<void> {
    const { uploads, maxUploadBytes } = this.#options;
    server.add(await chatService(), {
      sendMessage: ({ request }: ServerCall<Message, unknown>) => this.#say(request),
      getHistory: ({ request }: ServerCall<{ room: string; limit: number }, Message>) => {
        const history = this.#rooms.get(checkName("room", request.room))?.history ?? [];
        return request.limit > 0 ? history.slice(-request.limit) : [...history];
      },
      uploadFile: (call: ServerCall<{ name: string; data: Uint8Array }, unknown>) =>
        store(call, uploads, maxUploadBytes),
      chat: (call: ServerCall<Message, Message>) => this.#chat(call),
    });
  }

  /** The rooms with the number of clients in each. */
  stats(): Record<string, number> {
    return Object.fromEntries([...this.#rooms].map(([name, { members }]) => [name, members.size]));
  }

  #room(name: string): Room {
    const room = this.#rooms.get(name) ?? { members: new Set(), history: [] };
    // Behind the others: the first ones are those that were quiet for longest.
    this.#rooms.delete(name);
    this.#rooms.set(name, room);
    if (this.#rooms.size > MAX_ROOMS) {
      const empty = [...this.#rooms].find(([, { members }]) => members.size === 0);
      if (empty === undefined || empty[0] === name) {
        this.#rooms.delete(name);
        throw new GrpcError(status.RESOURCE_EXHAUSTED, "There are too many rooms");
      }
      this.#rooms.delete(empty[0]);
    }
    return room;
  }

  #say(request: Message): Message {
    const room = this.#room(checkName("room", request.room));
    const user = checkName("user", request.user);
    const { text } = request;
    if (text === "" || text.length > MAX_TEXT_CHARACTERS) {
      const details = `A message has 1 to ${MAX_TEXT_CHARACTERS} characters`;
      throw new GrpcError(status.INVALID_ARGUMENT, details);
    }
    const sentAtMs = BigInt(Math.floor(this.#options.now()));
    const message = { room: request.room, user, text, sentAtMs, event: 0 };
    room.history.push(message);
    if (room.history.length > this.#options.historyMessages) room.history.shift();
    for (const member of room.members) member.push(message);
    return message;
  }

  async *#chat(call: ServerCall<Message, Message>): AsyncGenerator<Message> {
    const member = new Member();
    let current: { name: string; room: Room } | undefined;
    let failure: unknown;
    const listen = async () => {
      try {
        for await (const message of call) {
          const name = checkName("room", message.room || current?.name || "");
          if (name !== current?.name) {
            checkName("user", message.user);
            const room = this.#room(name);
            current?.room.members.delete(member);
            room.members.add(member);
            current = { name, room };
            member.push({ ...message, text: "", sentAtMs: 0n, event: JOINED });
          }
          if (message.text !== "") this.#say({ ...message, room: name });
        }
      } catch (error) {
        failure = error;
      } finally {
        current?.room.members.delete(member);
        member.leave();
      }
    };
    listen();
    try {
      for (let next = await member.next(); next !== undefined; next = await member.next()) {
        yield next;
      }
      if (failure !== undefined) throw failure;
    } finally {
      current?.room.members.delete(member);
    }
  }
}

function checkName(what: string, name: string): string {
  if (name !== "" && name.length <= MAX_NAME_CHARACTERS && !/[\p{Cc}\p{Zl}\p{Zp}]/u.test(name)) {
    return name;
  }
  const details = `The ${what}'s name needs 1 to ${MAX_NAME_CHARACTERS} printable characters`;
  throw new GrpcError(status.INVALID_ARGUMENT, details);
}
