/** What generated types promise. Nothing here runs; `generate_test.ts` keeps the types current. */
import { grpcClient, GrpcServer } from "../../rpc/grpc/mod.ts";
import { loadProto } from "../../rpc/protobuf/mod.ts";
import type { Exports } from "../../rpc/protobuf/testdata/generated/chat/v1/chat_pb.ts";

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
new GrpcServer().addService(Chat, { sendMessage: (_call, callback) => callback(null, {}) });
// @ts-expect-error: a number is not a message
new GrpcServer().add(Chat, { sendMessage: () => 42 });

async function* talk() {
  yield { userName: 1 };
}
// @ts-expect-error: the name is a string
new GrpcServer().add(Chat, { talk });
// @ts-expect-error: there is no such field
Message.encode({ username: "ada" });
// @ts-expect-error: it may be absent
export const wrong: bigint = message.sentNs;
