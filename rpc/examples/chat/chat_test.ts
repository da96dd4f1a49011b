import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { grpcClient, GrpcError, GrpcServer, status } from "../../grpc/mod.ts";
import { chatService, type Message } from "./_schema.ts";
import { type Screen, TerminalScreen } from "./_terminal.ts";
import { ChatRooms } from "./chat_rooms.ts";
import { runChatSession } from "./chat_session.ts";

const MINUTE_MS = 60_000;

async function startChat(options: { now?: () => number; maxUploadBytes?: number } = {}) {
  const uploads = await Deno.makeTempDir();
  const rooms = new ChatRooms({ uploads, ...options });
  const server = new GrpcServer();
  await rooms.addToServer(server);
  await server.start({ port: 0 });
  const address = `127.0.0.1:${server.port}`;
  const client = grpcClient(await chatService(), address);
  return {
    uploads,
    rooms,
    address,
    client,
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await server.close();
      await Deno.remove(uploads, { recursive: true });
    },
  };
}

/** A terminal of which only the text is left, as a person sees it. */
class Terminal {
  #lines = [""];
  readonly #keys = Promise.withResolvers<ReadableStreamDefaultController<string>>();
  readonly screen: Screen;

  constructor() {
    const input = new ReadableStream<string>({ start: (keys) => this.#keys.resolve(keys) });
    this.screen = new TerminalScreen(input, (text) => this.#write(text));
  }

  get text(): string {
    return this.#lines.join("\n");
  }

  #write(text: string): void {
    // deno-lint-ignore no-control-regex -- what a terminal obeys
    for (const part of text.match(/\x1b\[K|\x1b\[1A|\r|\n|[^\x1b\r\n]+/g) ?? []) {
      if (part === "\n") this.#lines.push("");
      else if (part === "\x1b[1A") this.#lines.pop();
      else if (part === "\x1b[K") this.#lines[this.#lines.length - 1] = "";
      else if (part !== "\r") this.#lines[this.#lines.length - 1] += part;
    }
  }

  async type(line: string): Promise<void> {
    (await this.#keys.promise).enqueue(`${line}\r`);
  }

  /** Waits for a text at the end of the screen. */
  async shows(end: string): Promise<void> {
    while (!this.text.endsWith(end)) await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

ifAllowed.test("chat connect looks as a person expects it", async () => {
  let now = Date.now();
  await using chat = await startChat({ now: () => now });
  const say = (user: string, text: string) =>
    chat.client.sendMessage!({ room: "general", user, text });
  now -= 10 * MINUTE_MS;
  await say("bob", "Anyone here?");
  now += 5 * MINUTE_MS;
  await say("charlie", "I'm here");
  now += 5 * MINUTE_MS;

  const folder = await Deno.makeTempDir();
  const image = `${folder}/image.png`;
  await Deno.writeFile(image, new Uint8Array(2_300_000));
  const terminal = new Terminal();
  const { screen } = terminal;
  const session = runChatSession({ server: chat.address, user: "alice", screen, now: () => now });
  await terminal.shows("\n> ");
  await terminal.type("/join general");
  await terminal.shows("Joined room: general\n\n> ");
  await terminal.type("Hello everyone!");
  await terminal.shows("[alice] Hello everyone!\n\n> ");
  await say("bob", "Hey Alice!");
  await say("charlie", "Welcome!");
  await terminal.shows("Welcome!\n\n> ");
  await terminal.type("/history 5");
  await terminal.shows("(just now) Welcome!\n\n> ");
  await terminal.type(`/upload ${image}`);
  await terminal.shows("MB)\n\n> ");
  await terminal.type("/quit");
  await session;
  await Deno.remove(folder, { recursive: true });

  assertEquals(
    terminal.text.replace(image, "image.png"),
    `
> /join general
Joined room: general

> Hello everyone!
[alice] Hello everyone!
[bob] Hey Alice!
[charlie] Welcome!

> /history 5
[bob] (10 min ago) Anyone here?
[charlie] (5 min ago) I'm here
[alice] (just now) Hello everyone!
[bob] (just now) Hey Alice!
[charlie] (just now) Welcome!

> /upload image.png
Uploading... 45%
Uploading... 90%
Uploaded: image.png (2.3 MB)

> /quit
Disconnected.
`,
  );
  assertEquals((await Deno.stat(`${chat.uploads}/image.png`)).size, 2_300_000);
});

ifAllowed.test("ChatRooms sends messages to a room alone, and lets go of clients that vanish", async () => {
  await using chat = await startChat();
  const join = async (room: string, user: string) => {
    const call = chat.client.chat!();
    await call.write({ room, user });
    assertEquals((await call.next()).value.event, 1);
    return call;
  };
  const ada = await join("one", "ada");
  const bob = await join("one", "bob");
  const eve = await join("two", "eve");
  assertEquals(chat.rooms.stats(), { one: 2, two: 1 });
  await ada.write({ user: "ada", text: "hi" });
  const read = async (call: AsyncIterator<Message>) => (await call.next()).value.text;
  assertEquals([await read(ada), await read(bob)], ["hi", "hi"]);
  await eve.write({ room: "one", user: "eve" });
  assertEquals((await eve.next()).value.room, "one");
  assertEquals(chat.rooms.stats(), { one: 3, two: 0 });
  bob.cancel();
  eve.cancel();
  while (chat.rooms.stats().one !== 1) await new Promise((resolve) => setTimeout(resolve, 2));
  await ada.end();
  assertEquals((await ada.next()).done, true);
  assertEquals(chat.rooms.stats().one, 0);
});

ifAllowed.test("ChatRooms stores files under plain names only, and no larger than allowed", async () => {
  await using chat = await startChat({ maxUploadBytes: 10 });
  const upload = (name: string, size: number) =>
    chat.client.uploadFile!([{ name }, { data: new Uint8Array(size) }]);
  assertEquals(await upload("a.txt", 10), { name: "a.txt", sizeBytes: 10n });
  assertEquals((await upload("a.txt", 1)).name, "a-2.txt");
  for (
    const name of [
      "../a",
      "/etc/a",
      "..",
      "",
      "a\\b",
      ".profile",
      "a\0",
      "con.txt",
      "a".repeat(300),
    ]
  ) {
    const error = await assertRejects(() => upload(name, 1), GrpcError);
    assertEquals(error.code, status.INVALID_ARGUMENT, name);
  }
  const error = await assertRejects(() => upload("b.txt", 11), GrpcError);
  assertEquals(error.code, status.RESOURCE_EXHAUSTED);
  assertEquals([...Deno.readDirSync(chat.uploads)].map(({ name }) => name).sort(), [
    "a-2.txt",
    "a.txt",
  ]);
});
