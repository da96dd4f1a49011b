import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { ListenError } from "../../../_internal/net/listen_error.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { setVariable } from "../_test_stubs.ts";
import { namesIn, textOf } from "../host/files.ts";
import { PlatformError } from "../platform_error.ts";
import { parseServer } from "./dial.ts";
import { diskProblem, type NodeFile, ownFolder, readNodeFile, writeIfChanged } from "./folder.ts";
import { onLastingPort } from "./lasting_ports.ts";
import { folderOf, localConnection, tokenOf } from "./connection.ts";

ifAllowed.test("`ownFolder()` clears what a process that was cut short has left, and names a holder", () => {
  using folder = temporaryFolder(), stack = new DisposableStack();
  const { path } = folder;
  for (const name of ["unfinished", "etcd", "restore.temp", "token"]) {
    writeIfChanged(`${path}/${name}`, "a");
  }
  writeIfChanged(`${path}/token`, "b");
  stack.adopt(ownFolder(path), (lock) => lock.release());
  assertEquals(namesIn(path).sort(), ["node.lock", "token", "unfinished"]);
  assertEquals([textOf(`${path}/token`), diskProblem(path)], ["b", undefined]);
  assertThrows(() => ownFolder(path), PlatformError, `is running as process ${process.pid}`);
  for (const text of ["null", '{"version":1}', '{"version":2,"keys":{}}']) {
    writeIfChanged(`${path}/node.json`, text);
    assertThrows(
      () => readNodeFile(path),
      PlatformError,
      "of a newer version or of another program",
    );
  }
});

Deno.test("`onLastingPort()` moves on only from a port that is taken, and at most 200 times", async () => {
  const taken = new ListenError("a", 1, new Deno.errors.AddrInUse());
  for (const [error, tries] of [[taken, 200], [new Error("other"), 1]] as const) {
    const ports = new Set<number>();
    const open = (port: number) => Promise.reject(ports.add(port) && error);
    assertEquals(await assertRejects(() => onLastingPort(1, open)), error);
    assertEquals(ports.size, tries);
  }
});

ifAllowed.test("A command finds its node by options, variables or the node's file", () => {
  using stack = new DisposableStack();
  assertEquals(["a", "https://[::1]:9/"].map(parseServer), [
    { hostname: "a", port: 8_443 },
    { hostname: "::1", port: 9 },
  ]);
  for (const wrong of ["", "a/b", "a:b"]) assertThrows(() => parseServer(wrong), PlatformError);
  const keys = { authority: {} };
  assertEquals(
    ["::", "0.0.0.0", "192.0.2.1"].map((hostname) =>
      localConnection({ hostname, port: 9, keys } as NodeFile).url
    ),
    ["http://[::1]:9", "http://127.0.0.1:9", "https://192.0.2.1:9"],
  );
  setVariable(stack, "GROUNDWORK_PLATFORM_TOKEN");
  assertThrows(() => tokenOf({}), UsageError, "A token is needed");
  for (const [value, end] of [["", "/.groundwork/platform"], ["cluster", "/cluster"]]) {
    setVariable(stack, "HOME", "/home/ada");
    setVariable(stack, "GROUNDWORK_PLATFORM_DATA", value);
    assertEquals(folderOf({}).endsWith(end!), true, folderOf({}));
  }
});
