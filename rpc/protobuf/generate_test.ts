import { assert, assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { generatedFileName, generateTypes, parseProto, printDefinition } from "./mod.ts";

const SHARED = `syntax = "proto3"; package shared; message Id { bytes raw = 1; }`;
const CHAT = `
  syntax = "proto3";
  package chat.v1;
  import "shared/id.proto";

  // A line in a room.
  // It has an author.
  message Message {
    // Who wrote it.
    string user_name = 1;
    optional int64 sent_ns = 2 [deprecated = true];
    repeated Part parts = 3;
    map<string, Part.Kind> kinds = 4;
    oneof body { string text = 5; shared.Id image = 6; }
    reserved 9, 20 to max;
    reserved "old";
    message Part { Kind kind = 1; enum Kind { NONE = 0; BOLD = 2; } }
  }
  message Uint8Array { }
  service Chat {
    // Sends one line.
    rpc SendMessage(Message) returns (shared.Id);
    rpc Talk(stream Message) returns (stream Message);
  }
`;

async function load() {
  const files = { "shared/id.proto": SHARED };
  return await parseProto(CHAT, { name: "chat/v1/chat.proto", files });
}

Deno.test("generateTypes() writes types with comments, presence and streams", async () => {
  const { Message } = await load();
  const text = generateTypes(Message.file);
  for (
    const part of [
      'import type * as shared_id_pb from "../../shared/id_pb.ts";',
      "/**\n * A line in a room.\n * It has an author.\n */\nexport interface Message {",
      "  /** Who wrote it. */\n  userName: string;",
      "   * @deprecated\n   */\n  sentNs?: bigint;",
      "  parts: Message_Part[];",
      "  kinds: { [key: string]: Message_Part_Kind };",
      "  image?: shared_id_pb.Id;",
      '/** The enum chat.v1.Message.Part.Kind: 0 NONE, 2 BOLD. */\nexport type Message_Part_Kind = EnumNumber<"NONE" | "BOLD">;',
      "export interface Uint8Array$ {}",
      "    talk: { request: Message; response: Message; clientStreaming: true; serverStreaming: true };",
    ]
  ) assert(text.includes(part), `${part}\n is not in\n${text}`);
});

ifAllowed.test("generated types hold what they promise to the compiler (e2e) (soak)", async () => {
  const folder = await Deno.makeTempDir();
  const library = import.meta.resolve("./mod.ts");
  const { Message } = await load();
  for (const file of [Message.file, Message.file.registry.file("shared/id.proto")]) {
    const path = `${folder}/${generatedFileName(file.name)}`;
    await Deno.mkdir(path.replace(/[^/]*$/, ""), { recursive: true });
    await Deno.writeTextFile(path, generateTypes(file, { library }));
  }
  await Deno.writeTextFile(
    `${folder}/main.ts`,
    `import { loadProto } from "${library}";
import { grpcClient, GrpcServer } from "${import.meta.resolve("../grpc/mod.ts")}";
import type { Exports } from "./chat/v1/chat_pb.ts";
const { Message, Chat } = await loadProto<Exports>("chat.proto");
const message = Message.decode(Message.encode({ userName: "ada", sentNs: 5, parts: [{}] }));
export const name: string = message.userName;
export const sent: bigint | undefined = message.sentNs;
export const streams: true = Chat.shapes.talk.clientStreaming;
export const kind: number | undefined = message.kinds.a;
message.kinds.a = 2;
Message.encode({ kinds: new Map([["a", "BOLD" as const]]) });
Message.encode({ kinds: { a: "BOLD", b: 2 } });
// @ts-expect-error: the enum has no such name
Message.encode({ kinds: { a: "ITALIC" } });
await grpcClient(Chat, "localhost:1").sendMessage({ userName: "ada" });
new GrpcServer().add(Chat, {
  sendMessage: () => Promise.resolve({}),
  async *talk(call) {
    for await (const { userName } of call) yield { userName };
    await call.write({ sentNs: 5 });
  },
});
new GrpcServer().add(Chat, { sendMessage: (_call, callback) => callback(null, {}) });
// @ts-expect-error: a number is not a message
new GrpcServer().add(Chat, { sendMessage: () => 42 });
// @ts-expect-error: the name is a string
new GrpcServer().add(Chat, { async *talk() { yield { userName: 1 }; } });
// @ts-expect-error: there is no such field
Message.encode({ username: "ada" });
// @ts-expect-error: it may be absent
export const wrong: bigint = message.sentNs;
`,
  );
  const root = fromFileUrl(new URL("../../", import.meta.url));
  const map = `${root}.ci/std_npm.json`;
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["check", `--import-map=${map}`, `${folder}/main.ts`],
    cwd: root,
    env: { NO_COLOR: "1" },
  }).output();
  await Deno.remove(folder, { recursive: true });
  assert(success, new TextDecoder().decode(stderr));
});

Deno.test("printDefinition() writes what gives the same definition again", async () => {
  const { Message, Chat } = await load();
  const printed = printDefinition(Message);
  const text = `syntax = "proto3"; package chat.v1; import "shared/id.proto";\n${printed}`;
  const again = (await parseProto(text, { files: { "shared/id.proto": SHARED } })).Message;
  assertEquals(again.proto, Message.proto);
  assertEquals(printDefinition(again), printed);
  assertEquals(
    printDefinition(Chat),
    `service Chat {
  // Sends one line.
  rpc SendMessage(.chat.v1.Message) returns (.shared.Id);
  rpc Talk(stream .chat.v1.Message) returns (stream .chat.v1.Message);
}`,
  );
  const { Old } = await parseProto(`
    message Old {
      required string name = 1 [default = "x"];
      repeated group Part = 2 { optional int32 a = 1; }
      extensions 100 to max;
      enum Kind { A = -1; reserved 5 to max; }
    }`);
  const old = printDefinition(Old);
  assertEquals((await parseProto(old)).Old.proto, Old.proto, old);
});
