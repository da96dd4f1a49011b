/** Python's gRPC, as Debian has it, talks to the chat service with code that protoc made. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { GrpcServer } from "../../grpc/mod.ts";
import { ChatRooms } from "./chat_rooms.ts";

const PYTHON = "/usr/bin/python3";

const SCRIPT = `
import sys, grpc
sys.path.insert(0, sys.argv[1])
import chat_pb2 as pb
S = "/groundwork.chat.v1.ChatService/"
channel = grpc.insecure_channel(sys.argv[2])
send = channel.unary_unary(S + "SendMessage", pb.Message.SerializeToString, pb.SendResponse.FromString)
history = channel.unary_stream(S + "GetHistory", pb.HistoryRequest.SerializeToString, pb.Message.FromString)
upload = channel.stream_unary(S + "UploadFile", pb.FileChunk.SerializeToString, pb.UploadResponse.FromString)
chat = channel.stream_stream(S + "Chat", pb.Message.SerializeToString, pb.Message.FromString)
print(send(pb.Message(room="general", user="py", text="hällo")).sent_at_ms > 0)
print([m.text for m in history(pb.HistoryRequest(room="general"))])
print(upload(iter([pb.FileChunk(name="a.bin"), pb.FileChunk(data=bytes(100000))])).size_bytes)
print([m.text for m in chat(iter([pb.Message(room="general", user="py"), pb.Message(user="py", text="one")]))])
try:
    send(pb.Message(room="general", user="py"))
except grpc.RpcError as error:
    print(error.code().name)
`;

async function run(command: string, args: string[]): Promise<string | undefined> {
  try {
    const { success, stdout, stderr } = await new Deno.Command(command, { args }).output();
    const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes).trim();
    assert(success || text(stderr).includes("ModuleNotFoundError"), text(stderr));
    return success ? text(stdout) : undefined;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

const hasTools = await run(PYTHON, ["-c", "import grpc, google.protobuf"]) !== undefined &&
  await run("protoc", ["--version"]) !== undefined;

Deno.test({
  name: "chat: python3-grpcio makes all four kinds of calls" +
    (hasTools ? "" : " (ignored: python3-grpcio or protoc is not installed)"),
  ignore: !hasTools,
  async fn() {
    const folder = await Deno.makeTempDir();
    const server = new GrpcServer();
    await new ChatRooms({ uploads: `${folder}/uploads` }).addToServer(server);
    await server.start({ port: 0 });
    try {
      const source = new URL(".", import.meta.url).pathname;
      await run("protoc", [`--proto_path=${source}`, `--python_out=${folder}`, "chat.proto"]);
      const output = await run(PYTHON, ["-c", SCRIPT, folder, `127.0.0.1:${server.port}`]);
      assertEquals(output?.split("\n"), [
        "True",
        "['hällo']",
        "100000",
        "['', 'one']",
        "INVALID_ARGUMENT",
      ]);
    } finally {
      await server.close();
      await Deno.remove(folder, { recursive: true });
    }
  },
});
