import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { generatedFileName, generateTypes, parseProto, printDefinition } from "./mod.ts";

const UNTOUCHED = "// deno-fmt-ignore-file\n// deno-lint-ignore-file\n";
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

// `.ci/check/protobuf_types.ts` compiles a program against these files.
ifAllowed.test("generateTypes() writes the files in testdata/generated (Deno)", async () => {
  const { Message } = await load();
  for (const file of [Message.file, Message.file.registry.file("shared/id.proto")]) {
    const name = `testdata/generated/${generatedFileName(file.name)}`;
    const library = `${"../".repeat(name.split("/").length - 1)}mod.ts`;
    const expected = UNTOUCHED + generateTypes(file, { library });
    assertEquals(await Deno.readTextFile(new URL(name, import.meta.url)), expected);
  }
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
