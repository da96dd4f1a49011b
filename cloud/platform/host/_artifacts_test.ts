import { assertEquals, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import type { Peers } from "../contract.ts";
import { PlatformError } from "../platform_error.ts";
import { Artifacts } from "./_artifacts.ts";
import { namesIn } from "./_files.ts";

Deno.test("`Artifacts` goes on to the next node after a damaged copy, and names each failure", async () => {
  using folder = temporaryFolder();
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
