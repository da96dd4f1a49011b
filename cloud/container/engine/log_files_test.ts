// Needs Deno: system calls.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { FakeKernel, HAS_FAKE_KERNEL, replace } from "../_test_kernel.ts";
import { ContainerError } from "../container_error.ts";
import { LogFiles } from "./log_files.ts";

const ON_LINUX = { ignore: !HAS_FAKE_KERNEL };
const STORED = { follows: () => false, signal: new AbortController().signal };

async function textOf(records: AsyncIterable<{ bytes: Uint8Array }>): Promise<string> {
  return Buffer.concat(await Array.fromAsync(records, ({ bytes }) => bytes)).toString();
}

Deno.test(
  "A log rotates at its size, and its tail counts lines across records and files",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    // Two records of four bytes fill a file.
    const options = { "max-size": "40", "max-file": "2" },
      log = new LogFiles(kernel.folder, options);
    for (const text of ["old\n", "old\n", "a\nbb", "b\ncc", "c\nd\n"]) {
      log.append(
        1,
        Buffer.from(text),
      );
    }
    log.close();
    assertEquals(log.sizes(), { 1: 40, 2: 20 });
    const tails = await Promise.all(
      [0, 1, 2, 3, 9].map((tail) =>
        textOf(new LogFiles(kernel.folder, options).lines(STORED, tail))
      ),
    );
    assertEquals(tails, ["", "d\n", "ccc\nd\n", "bbb\nccc\nd\n", "a\nbbb\nccc\nd\n"]);
    await assertRejects(
      () => textOf(log.read({ ...STORED, isWhole: true })),
      ContainerError,
      "rotated away",
    );
  },
);

Deno.test(
  "A log loses only its torn record, and a follower gets what comes later",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel(), stack = new DisposableStack();
    const log = new LogFiles(kernel.folder), warnings: string[] = [];
    replace(stack, console, "error", (text: string) => warnings.push(text.slice(0, 25)));
    for (const text of ["kept ", "torn "]) log.append(1, Buffer.from(text));
    log.close();
    Deno.truncateSync(log.path, 41);
    let isRunning = true;
    const followed = textOf(log.read({ ...STORED, follows: () => isRunning }));
    log.append(2, Buffer.from("new"));
    isRunning = false;
    log.close();
    assertEquals([await followed, warnings], ["kept new", ["Cut off the last 20 bytes"]]);
    assertEquals([log.noteLosses({ 0: 40 }), log.noteLosses({ 0: 41 })], [false, true]);
  },
);
