import { assertEquals, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { memoryFolder, replace, VirtualTime } from "../_test_stubs.ts";
import type { Peers } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import { Artifacts } from "./_artifacts.ts";
import { namesIn } from "./files.ts";

ifAllowed.test("`Artifacts` goes on to the next node after a damaged copy, and names each failure", async () => {
  using folder = memoryFolder();
  const copies: Record<string, string | undefined> = { a: "damaged", b: undefined };
  const fetch = (node: string) =>
    Promise.resolve(new Response(copies[node] ?? "no copy", { status: copies[node] ? 200 : 404 }));
  const peers = { name: "here", others: () => Object.keys(copies), fetch } as unknown as Peers;
  const artifacts = new Artifacts(folder.path, peers, new AbortController().signal);
  const digest = `sha256:${createHash("sha256").update("whole").digest("hex")}`;
  await assertRejects(
    () => artifacts.ensure(digest),
    PlatformError,
    "a: its copy is damaged; b: no copy",
  );
  copies.b = "whole";
  await artifacts.ensure(digest);
  const read = () => new Response(artifacts.read(digest)).text();
  assertEquals(await read(), "whole");
  Deno.writeTextFileSync(`${folder.path}/${namesIn(folder.path)[0]}`, "rotten");
  await assertRejects(read, Error, "damaged on here");
  assertEquals(namesIn(folder.path), []);
});

ifAllowed.test("`Artifacts` refuses an empty release, and names a full disk", async () => {
  using folder = memoryFolder(), stack = new DisposableStack();
  Deno.writeTextFileSync(`${folder.path}/left.part`, "");
  const peers = { name: "here", others: () => ["a", "b"], fetch: () => new Response("x") };
  const artifacts = new Artifacts(
    folder.path,
    peers as unknown as Peers,
    new AbortController().signal,
  );
  await assertRejects(() => artifacts.write(ReadableStream.from([])), PlatformError, "it is empty");
  await assertRejects(() => artifacts.ensure("../a"), PlatformError, "Invalid digest");
  replace(stack, Deno, "openSync", () => {
    throw Object.assign(new Error(), { code: "ENOSPC" });
  });
  const { message } = await assertRejects(
    () => artifacts.ensure(`sha256:${"0".repeat(64)}`),
    PlatformError,
  );
  assertEquals([message, namesIn(folder.path)], [
    "Cannot store the release: the disk of here is full",
    [],
  ]);
});

ifAllowed.test("`Artifacts` gives up on a node after ten silent seconds", async () => {
  using folder = memoryFolder(), time = new VirtualTime();
  const fetch = (_: string, path: string, { signal }: { signal: AbortSignal }) =>
    new Promise((resolve, reject) => {
      if (path.endsWith("?probe")) resolve(new Response());
      else signal.addEventListener("abort", () => reject(signal.reason));
    });
  const peers = { others: () => ["a"], fetch } as unknown as Peers;
  const artifacts = new Artifacts(folder.path, peers, new AbortController().signal);
  const reason = artifacts.ensure(`sha256:${"0".repeat(64)}`).catch(({ message }) => message);
  await time.pass(10_000);
  assertEquals(
    String(await Promise.race([reason, time.pass()])).includes("a: it does not respond"),
    true,
  );
});
