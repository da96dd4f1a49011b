import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { existsSync, statSync } from "node:fs";
import { IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { withDiskAdvice } from "./disk_advice.ts";

const OTHER_DISK = "/dev/shm";

async function adviceFor(folder: string, message: string): Promise<string> {
  const fail = () => Promise.reject(new Error(message));
  return (await assertRejects(() => withDiskAdvice(folder, fail), Error)).message.split("\n")[1]!;
}

Deno.test("the advice on a full disk names the disk that was written to", {
  ignore: !IS_ALLOWED || !existsSync(OTHER_DISK),
}, async () => {
  using store = temporaryFolder();
  const [own, other] = [`${store.path}/shop/a`, `${OTHER_DISK}/missing checkout/a`];
  const full = "ENOSPC: no space left on device, copyfile";
  const isApart = statSync(OTHER_DISK).dev !== statSync(store.path).dev;

  const outward = await adviceFor(store.path, `${full} '${own}' -> '${other}'`);
  assertStringIncludes(outward, `The disk of ${isApart ? OTHER_DISK : store.path} is full`);
  assertEquals(outward.includes("volume ls"), !isApart);
  assertStringIncludes(
    await adviceFor(store.path, `${full} '${other}' -> '${own}'`),
    `The disk of ${store.path} is full`,
  );
});
