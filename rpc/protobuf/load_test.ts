import { assert, assertEquals, assertRejects } from "@std/assert";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  customOptions,
  loadProto,
  parseProto,
  ProtobufError,
  ProtoSyntaxError,
  wellKnownTypes,
} from "./mod.ts";

async function hasProtoc(): Promise<boolean> {
  try {
    return (await new Deno.Command("protoc", { args: ["--version"] }).output()).success;
  } catch {
    return false;
  }
}

const FILES = {
  "options.proto": `
    syntax = "proto2";
    package own.opt;
    import "google/protobuf/descriptor.proto";
    message Rule { optional int32 min = 1; repeated string in = 2; optional Rule not = 3; extensions 10 to 20; }
    extend Rule { optional float weight = 10; }
    extend google.protobuf.FieldOptions { optional Rule rule = 50001; repeated sint32 marks = 50002; }
    extend google.protobuf.FileOptions { optional string owner = 50001; }
    extend google.protobuf.MethodOptions { optional Rule http = 50001; }
    extend google.protobuf.EnumValueOptions { optional double ratio = 50001; }`,
  "shared/types.proto": `
    syntax = "proto3";
    package shared;
    enum Level { LOW = 0; HIGH = 0x10; }
    message Id { bytes raw = 1; }`,
  "main.proto": `
    // The chat.
    syntax = "proto3";
    package chat.v1;
    import "options.proto";
    import public "shared/types.proto";
    import "google/protobuf/timestamp.proto";
    option java_package = "com.example" ".chat";
    option (own.opt.owner) = "a\\x62\\143\\n";
    message Message {
      option deprecated = true;
      reserved 4, 8 to 10, 1000 to max; reserved "old", "older";
      string user_name = 1 [(own.opt.rule).min = 3, (own.opt.rule).in = "x", (own.opt.marks) = -4, json_name = "who"];
      optional int32 retries = 2;
      repeated shared.Id ids = 3 [deprecated = true];
      map<string, Inner.Deep> deep_map = 5;
      oneof body { string text = 6; google.protobuf.Timestamp at = 7; }
      message Inner { message Deep { .shared.Level level = 1; repeated double values = 2 [packed = false]; } }
      optional Inner inner = 11 [(own.opt.rule) = { min: 1, in: ["a", "b"] not { min: 0x10 [own.opt.weight]: 1.5 } }];
    }
    enum Kind { option allow_alias = true; UNKNOWN = 0; A = 1; B = 1 [(own.opt.ratio) = -1.5e3]; reserved 5 to 7; reserved "X"; }
    service Chat {
      rpc Send(Message) returns (google.protobuf.Timestamp) { option idempotency_level = IDEMPOTENT; option (own.opt.http) = { min: 7 }; }
      rpc Talk(stream Message) returns (stream .chat.v1.Message);
      rpc Listen(Message) returns (stream Message) {}
    }`,
  "old.proto": `
    syntax = "proto2";
    message Old {
      optional string s = 1 [default = "a\\"\\303\\274"]; optional bytes b = 2 [default = "\\000\\xff'"];
      optional float f = 3 [default = 0.1]; optional double d = 4 [default = -1e-7]; optional double i = 5 [default = -inf];
      optional uint64 u = 6 [default = 0xFFFFFFFFFFFFFFFF]; optional bool t = 7 [default = true];
      optional E e = 8 [default = TWO]; required int32 r = 9; repeated group Part = 10 { optional Old old = 1; }
      enum E { ONE = -1; TWO = 2; }
      extensions 100 to 199, 500 to max;
    }
    message Floats { optional float pi = 1 [default = 3.14159265]; optional double zero = 2 [default = -0]; }
    message Set { option message_set_wire_format = true; extensions 4 to max; }
    extend Old { optional int32 extra = 100; repeated group Late = 101 { optional int32 x = 1; } }
    message Scope { extend Old { optional Scope scope = 102; } }`,
};

Deno.test({
  name: "parseProto() makes the descriptors that protoc makes, byte for byte (needs protoc)",
  ignore: !await hasProtoc(),
  async fn() {
    const folder = await Deno.makeTempDir();
    try {
      await Deno.mkdir(`${folder}/shared`);
      for (const [name, text] of Object.entries(FILES)) {
        await Deno.writeTextFile(`${folder}/${name}`, text);
      }
      const set = wellKnownTypes().message("google.protobuf.FileDescriptorSet");
      for (const name of Object.keys(FILES)) {
        const { success, stderr } = await new Deno.Command("protoc", {
          args: [`-I${folder}`, `--descriptor_set_out=${folder}/out.pb`, name],
        }).output();
        assert(success, new TextDecoder().decode(stderr));
        const expected = await Deno.readFile(`${folder}/out.pb`);
        const types = await loadProto(`${folder}/${name}`, { importPaths: [folder] });
        const file = Object.values(types)[0].file;
        const options = { unknownFields: true };
        assertEquals(
          set.toText({ file: [file.proto] }, options),
          set.toText(set.decode(expected), options),
        );
        assertEquals(set.encode({ file: [file.proto] }), expected);
      }
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

Deno.test("parseProto() gives messages, enums and services, with their methods", async () => {
  const { Message, Kind, Chat } = await parseProto(FILES["main.proto"], { files: FILES });
  assertEquals(Message.fullName, "chat.v1.Message");
  assertEquals({ ...Kind.values }, { UNKNOWN: 0, A: 1, B: 1 });
  assertEquals(
    Chat.methods.map((method: Record<string, unknown>) => [
      method.path,
      method.localName,
      method.clientStreaming,
      method.serverStreaming,
      method.idempotency,
    ]),
    [
      ["/chat.v1.Chat/Send", "send", false, false, "idempotent"],
      ["/chat.v1.Chat/Talk", "talk", true, true, "unknown"],
      ["/chat.v1.Chat/Listen", "listen", false, true, "unknown"],
    ],
  );
  assertEquals(Chat.method("Send").output.fullName, "google.protobuf.Timestamp");
});

Deno.test("customOptions() reads options that files define", async () => {
  const { Message, Kind, Chat } = await parseProto(FILES["main.proto"], { files: FILES });
  const rule = "[own.opt.rule]";
  assertEquals(customOptions(Message.field("user_name")), {
    [rule]: { min: 3, in: ["x"] },
    "[own.opt.marks]": [-4],
  });
  assertEquals(customOptions(Message.field("inner")), {
    [rule]: { min: 1, in: ["a", "b"], not: { min: 16, in: [], "[own.opt.weight]": 1.5 } },
  });
  assertEquals(customOptions(Message.file), { "[own.opt.owner]": "abc\n" });
  assertEquals(customOptions(Chat.method("Send")), { "[own.opt.http]": { min: 7, in: [] } });
  assertEquals(customOptions(Kind), {});
});

Deno.test("proto2 defaults are those of the file", async () => {
  const { Old } = await parseProto(FILES["old.proto"]);
  const defaults = Object.fromEntries(
    Old.fields.map((field: Record<string, unknown>) => [field.name, field.defaultValue]),
  );
  assertEquals(defaults, {
    s: 'a"ü',
    b: new Uint8Array([0, 255, 39]),
    f: 0.1,
    d: -1e-7,
    i: -Infinity,
    u: 2n ** 64n - 1n,
    t: true,
    e: 2,
    r: 0,
    part: [],
  });
});

Deno.test("parseProto({ keepCase: true }) names properties as the file does", async () => {
  const text = 'syntax = "proto3"; message A { string user_name = 1; }';
  const { A } = await parseProto(text, { keepCase: true });
  assertEquals(A.decode(A.encode({ user_name: "x" })), { user_name: "x" });
});

Deno.test("parseProto() says where a file is wrong, and what helps", async () => {
  const proto3 = 'syntax = "proto3";\n';
  const cases: [string, string][] = [
    ['syntax = "proto4";', 'input.proto:1:10: syntax "proto4" is not known'],
    ['edition = "1999";', 'edition "1999" is not known'],
    [`${proto3}message A { int32 x = 1 }`, "2:25: expected ';', found '}'"],
    [`${proto3}message A { int32 x = 0; }`, "a field's number is between 1 and 536870911, not 0"],
    [`${proto3}message A { Missing x = 1; }`, "2:13: 'Missing' is not defined"],
    [`${proto3}message A { int32 x = 1; int32 y = 1; }`, "the number 1 of 'y' is taken by 'x'"],
    [`${proto3}message A { int32 x = 1; int32 x = 2; }`, "'A.x' is defined already"],
    [`${proto3}message A { int32 x_y = 1; int32 xY = 2; }`, "have one JSON name, xY"],
    [`${proto3}message A { reserved 1; int32 x = 1; }`, "'x' uses the reserved number 1"],
    [`${proto3}message A { required int32 x = 1; }`, "fields of proto3 can't be required"],
    [
      `${proto3}message A { map<float, int32> x = 1; }`,
      "a map's key is an integer, a bool or a string",
    ],
    [`${proto3}message A { int32 x = 19001; }`, "19000 to 19999 are reserved"],
    [`${proto3}enum E { A = 1; }`, "the first value of an enum is 0 in proto3"],
    [`${proto3}enum E { A = 0; B = 0; }`, "'B' has the number of 'A'"],
    [`${proto3}enum E { }`, "the enum 'E' has no values"],
    [`${proto3}message A { oneof o { } }`, "the oneof 'o' has no fields"],
    [`${proto3}service S { rpc A(E) returns (E); } enum E { X = 0; }`, "'E' is not a message"],
    [`${proto3}option nothing = 1;`, "the option 'nothing' is not known"],
    [`${proto3}option (own.x) = 1;`, "is the file that defines it imported?"],
    [
      `${proto3}message A { string s = 1 [packed = maybe]; }`,
      "the option 'packed' is true or false",
    ],
    [`${proto3}message A { repeated string s = 1 [packed = true]; }`, "can be packed"],
    [`${proto3}message A { extensions 5; }`, "no extension ranges"],
    [
      "message A { extensions 2; } extend A { optional bool a = 2; optional bool b = 2; }",
      "number 2 already",
    ],
    ["message A { int32 x = 1; }", "expected optional, required or repeated, found 'int32'"],
    [`${proto3}message A { string s = 1 [default = "x"]; }`, "fields of proto3 have no defaults"],
    [`${proto3}import "a.proto"`, "expected ';', found the end of the input"],
    [`${proto3}message A { "`, "unexpected"],
    [`${proto3}${"message A { ".repeat(5_000)}`, "messages nest deeper than 32 levels"],
  ];
  for (const [text, expected] of cases) {
    const error = await assertRejects(
      () => parseProto(text),
      ProtoSyntaxError,
      "",
      text.slice(0, 99),
    );
    assert(error.message.includes(expected), `${error.message}\n  lacks ${expected}`);
  }
});

Deno.test("parseProto() reports several mistakes at once", async () => {
  const text = 'syntax = "proto3";\nmessage A { int32 = 1; string s = ; bool ok = 3; }\nenum { }\n';
  const error = await assertRejects(() => parseProto(text), ProtoSyntaxError);
  assertEquals(error.diagnostics.map((found) => found.message), [
    "expected a name, found '='",
    "expected an integer, found ';'",
    "expected a name, found '{'",
  ]);
});

Deno.test("parseProto() takes a byte order mark and Windows line ends", async () => {
  const text = '\uFEFFsyntax = "proto3";\r\n// Käse\r\nmessage A {\r\n  int32 x = 1;\r\n}\r\n';
  assertEquals((await parseProto(text)).A.create(), { x: 0 });
});

ifAllowed.test("imports that are missing, circular or not made are named", async () => {
  const missing = await assertRejects(
    () => parseProto('syntax = "proto3"; import "nowhere/x.proto";'),
    ProtobufError,
  );
  assertEquals(missing.message, 'Cannot find "nowhere/x.proto", which input.proto imports');
  const files = { "a.proto": 'import "b.proto";', "b.proto": 'import "a.proto";' };
  await assertRejects(
    () => parseProto('import "a.proto";', { files }),
    ProtobufError,
    "a.proto → b.proto → a.proto",
  );
  const hidden = await assertRejects(
    () =>
      parseProto('syntax = "proto3"; import "mid.proto"; message A { shared.Id id = 1; }', {
        files: { ...FILES, "mid.proto": 'syntax = "proto3"; import "shared/types.proto";' },
      }),
    ProtoSyntaxError,
    "'shared.Id' is not defined",
  );
  assertEquals(hidden.diagnostics[0]?.help, 'import "shared/types.proto"');
  await assertRejects(
    () => loadProto("/nowhere/x.proto"),
    ProtobufError,
    "Cannot find /nowhere/x.proto",
  );
});

Deno.test("a file that is loaded twice, or through two paths, gives the same types", async () => {
  const { registry } = (await parseProto(FILES["main.proto"], { files: FILES, name: "main.proto" }))
    .Message.file;
  const { Id } = await parseProto(
    'syntax = "proto3"; import "main.proto"; message B { shared.Id id = 1; }',
    { registry, name: "b.proto" },
  ).then(({ B }) => ({ Id: B.field("id").message }));
  assertEquals(Id === registry.message("shared.Id"), true);
});

Deno.test("an `optional` extension of proto3 is marked as `protoc` marks it, without a oneof", async () => {
  const { Holder } = await parseProto(`
    syntax = "proto3";
    import "google/protobuf/descriptor.proto";
    message Holder {
      extend google.protobuf.FieldOptions { optional string marked = 50001; string bare = 50002; }
    }`);
  const [marked, bare] = Holder.proto.extension;
  assertEquals([marked.proto3Optional, bare.proto3Optional], [true, undefined]);
  assertEquals([marked.oneofIndex, Holder.proto.oneofDecl], [undefined, []]);
});

Deno.test("`parseProto()` warns if a comment takes in the lines after a lone CR", async () => {
  const lines = ['syntax = "proto3";', "message A {}", "// next", "message B {}", ""];
  for (const [end, count] of [["\r", 1], ["\r\n", 0], ["\r\r\n", 0], ["\n", 0]] as const) {
    using warnings = collectWarnings();
    const types = await parseProto(lines.join(end));
    assertEquals([warnings.messages.length, "B" in types], [count, count === 0]);
  }
});
