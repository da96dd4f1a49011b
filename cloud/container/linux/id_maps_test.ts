// Needs Deno: system calls.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertThrows } from "@std/assert";
import { FakeKernel, HAS_FAKE_KERNEL, putFile, replace } from "../_test_kernel.ts";
import { rootlessMaps, writeIdMaps } from "./id_maps.ts";

Deno.test("A user maps their own id directly, and the ranges of `/etc/subuid` by `newuidmap`", {
  ignore: !HAS_FAKE_KERNEL,
}, () => {
  using kernel = new FakeKernel(), stack = new DisposableStack();
  kernel.userId = 1_000;
  replace(stack, Deno.env, "get", (name: string) => name === "PATH" ? "/none:/bin" : undefined);
  const files = {
    "etc/passwd": "bob:x:7:7\nada:x:1000:1000",
    "etc/subuid": "bob:1:2\nada:100:20\n",
    "etc/subgid": "7:1:2\n1000:300:40\n",
  };
  for (const [path, text] of Object.entries(files)) putFile(`${kernel.root}/${path}`, text);
  writeIdMaps(9, rootlessMaps());
  assertEquals(kernel.calls, [
    "set /proc/9/uid_map 0 1000 1",
    "set /proc/9/setgroups deny",
    "set /proc/9/gid_map 0 1000 1",
  ]);

  Deno.mkdirSync(`${kernel.root}/bin`);
  for (const name of ["newuidmap", "newgidmap"]) {
    Deno.writeTextFileSync(`${kernel.root}/bin/${name}`, "", { mode: 0o755 });
  }
  const commands: string[] = [];
  replace(stack, Deno, "Command", function (program: string, { args }: { args: string[] }) {
    commands.push([program, ...args].join(" "));
    return { outputSync: () => ({ success: program === "newuidmap", stderr: Uint8Array.of(33) }) };
  });
  assertThrows(() => writeIdMaps(9, rootlessMaps()), Error, "Cannot map ids: !");
  assertEquals(commands, ["newuidmap 9 0 1000 1 1 100 20", "newgidmap 9 0 1000 1 1 300 40"]);
});
