import { assertEquals, assertStrictEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { main } from "../cli.ts";
import { GrpcServer, ReflectionService, reflectServer } from "../grpc/mod.ts";
import { createRegistry, loadProto, parseProto } from "./mod.ts";

/** Writes `service.proto` and `common.proto` into the folders `users` and `orders`. */
function writeServices(root: string): string[] {
  return ["users", "orders"].map((name) => {
    const head = `syntax = "proto3"; package ${name};`;
    Deno.mkdirSync(`${root}/${name}`);
    Deno.writeTextFileSync(`${root}/${name}/common.proto`, `${head} message Id {}`);
    const body = `import "common.proto"; service Api { rpc Get(Id) returns (Id); }`;
    Deno.writeTextFileSync(`${root}/${name}/service.proto`, `${head} ${body}`);
    return `${root}/${name}/service.proto`;
  });
}

ifAllowed.test("One registry tells files with the same base name apart, also in loads that overlap", async () => {
  using folder = temporaryFolder();
  const paths = writeServices(folder.path);
  const registry = createRegistry();
  const [users, orders, again] = await Promise.all(
    [...paths, paths[1]!].map((path) => loadProto(path, { registry })),
  );
  assertEquals(users!.Api.methods[0].input.fullName, "users.Id");
  assertEquals(orders!.Api.methods[0].input.fullName, "orders.Id");
  assertStrictEquals(again!.Api, orders!.Api);
  await parseProto("message A {}", { registry });
  assertEquals(Object.keys(await parseProto("message B {}", { registry })), ["B"]);
});

ifAllowed.test("A file is named by its path from a folder of imports", async () => {
  using folder = temporaryFolder();
  writeServices(folder.path);
  const importPaths = [`${folder.path}/./`];
  const { Id } = await loadProto(`${folder.path}/users/common.proto`, { importPaths });
  assertEquals(Id.file.name, "users/common.proto");
});

ifAllowed.test("Reflection tells files with the same name apart", async () => {
  using folder = temporaryFolder();
  await using server = new GrpcServer();
  for (const path of writeServices(folder.path)) server.add((await loadProto(path)).Api, {});
  new ReflectionService().addToServer(server);
  await server.start({ port: 0 });
  const { registry } = await reflectServer(server.url);
  for (const name of ["users", "orders"]) {
    assertEquals(registry.service(`${name}.Api`).methods[0]!.input.fullName, `${name}.Id`);
  }
});

ifAllowed.test("`generate` writes types for each file, and never two to one place", async () => {
  using folder = temporaryFolder();
  const paths = writeServices(folder.path);
  assertEquals(await main(["generate", ...paths]), 0);
  const types = Deno.readTextFileSync(`${folder.path}/orders/service_pb.ts`);
  assertEquals(types.includes("/orders.Api/Get"), true);
  assertEquals(await main(["generate", ...paths, "-o", `${folder.path}/out`]), 2);
});

Deno.test("A full type name may follow any keyword", async () => {
  const { A, S } = await parseProto(`package p;
    message B { extensions 1 to 9; }
    message A {
      optional .p.B a = 1; required .p.B b = 2; repeated .p.B c = 3; map<string, .p.B> d = 4;
      oneof o { .p.B e = 5; }
      extend .p.B { repeated .p.B f = 1; }
    }
    extend .p.B { optional .p.A g = 2; }
    service S { rpc M(stream .p.B) returns (stream .p.B); }`);
  assertEquals(A.proto.field.map(({ label }: { label: number }) => label), [1, 2, 3, 3, 1]);
  assertEquals([A.extensions[0].message.fullName, S.methods[0].input.fullName], ["p.B", "p.B"]);
});

Deno.test("The files of code generators are built in", async () => {
  const { A } = await parseProto(`edition = "2023";
    import "google/protobuf/go_features.proto"; import "google/protobuf/cpp_features.proto";
    import "google/protobuf/java_features.proto"; import "google/protobuf/c_sharp_features.proto";
    import "google/protobuf/compiler/plugin.proto";
    option features.(pb.go).api_level = API_OPAQUE;
    option features.(pb.java).utf8_validation = VERIFY;
    message A {
      string name = 1 [features.(pb.cpp).string_type = VIEW];
      google.protobuf.compiler.Version version = 2;
    }`);
  assertEquals(A.decode(A.encode({ version: { major: 3 } })), { version: { major: 3 } });
});
