import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { createRegistry, parseProto, wellKnownTypes } from "../protobuf/mod.ts";
import {
  grpcClient,
  GrpcError,
  GrpcServer,
  HealthImplementation,
  healthService,
  ReflectionService,
  reflectionService,
  status,
} from "./mod.ts";

const { Rooms } = await parseProto(
  `syntax = "proto3";
  package chat;
  import "google/protobuf/timestamp.proto";
  message Room { string name = 1; google.protobuf.Timestamp since = 2; }
  service Rooms { rpc Get(Room) returns (Room); }`,
  { name: "chat/rooms.proto" },
);

ifAllowed.test("HealthImplementation reports and watches the status of services", async () => {
  const health = new HealthImplementation({ "": "SERVING", "chat.Rooms": "NOT_SERVING" });
  const server = new GrpcServer();
  health.addToServer(server);
  await using _server = await server.start({ port: 0 });
  await using probe = grpcClient(healthService(), `127.0.0.1:${server.port}`);
  assertEquals(await probe.check({}), { status: 1 });
  assertEquals(await probe.check({ service: "chat.Rooms" }), { status: 2 });
  const error = await assertRejects(() => probe.check({ service: "other" }), GrpcError);
  assertEquals(error.code, status.NOT_FOUND);
  assertEquals(Object.keys((await probe.list({})).statuses), ["", "chat.Rooms"]);
  const watch = probe.watch({ service: "other" });
  assertEquals((await watch.next()).value, { status: 3 });
  health.setStatus("other", "SERVING");
  assertEquals((await watch.next()).value, { status: 1 });
  await watch.return();
});

for (const version of ["v1", "v1alpha"] as const) {
  ifAllowed.test(`ReflectionService tells what a server offers (${version})`, async () => {
    const server = new GrpcServer().add(Rooms, {});
    new ReflectionService().addToServer(server);
    await using _server = await server.start({ port: 0 });
    await using client = grpcClient(reflectionService(version), `127.0.0.1:${server.port}`);
    const call = client.serverReflectionInfo();
    const ask = async (request: object) => {
      await call.write(request);
      return (await call.next()).value;
    };
    const { listServicesResponse } = await ask({ listServices: "" });
    assertEquals(listServicesResponse.service.map(({ name }: { name: string }) => name), [
      "chat.Rooms",
      "grpc.reflection.v1.ServerReflection",
      "grpc.reflection.v1alpha.ServerReflection",
    ]);
    const type = wellKnownTypes().message("google.protobuf.FileDescriptorProto");
    for (const symbol of ["chat.Rooms", "chat.Rooms.Get", "chat.Room"]) {
      const { fileDescriptorResponse } = await ask({ fileContainingSymbol: symbol });
      const files = fileDescriptorResponse.fileDescriptorProto.map((bytes: Uint8Array) =>
        type.decode(bytes)
      );
      assertEquals(files.map(({ name }: { name: string }) => name), [
        "chat/rooms.proto",
        "google/protobuf/timestamp.proto",
      ]);
      assertEquals(createRegistry().addFile(files[0]).services[0]!.fullName, "chat.Rooms");
    }
    const missing = await ask({ fileByFilename: "none.proto" });
    assertEquals(missing.errorResponse.errorCode, status.NOT_FOUND);
    await call.end();
    assertEquals((await call.next()).done, true);
  });
}
