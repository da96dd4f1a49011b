// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { X509Certificate } from "node:crypto";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { systemClock } from "../../../_internal/time.ts";
import { AcmeClient } from "../../../web/http2/mod.ts";
import { replace, VirtualTime } from "../_test_stubs.ts";
import type { Member } from "../contract.ts";
import { Certificates } from "./_certificates.ts";

ifAllowed.test("`Certificates` waits for etcd, and takes a kept certificate until its renewal is due", async () => {
  using stack = new DisposableStack();
  const time = stack.use(new VirtualTime()), events: string[] = [];
  const kept = new TestAuthority().issue("a.example", ["a.example"]);
  const { validFrom, validTo } = new X509Certificate(kept.cert);
  let nowMs = Date.parse(validFrom), stored = "damaged", isDown = true;
  replace(stack, systemClock, "now", () => nowMs);
  replace(stack, AcmeClient.prototype, "stored", () => kept);
  replace(stack, AcmeClient.prototype, "keep", (_: unknown, done: (made: object) => void) => {
    events.push("order");
    done(kept);
  });
  const entry = { name: "/acme/domains/a.example", json: () => JSON.parse(stored) };
  const reach = <Value>(value: Value) =>
    isDown ? Promise.reject(new Error("down")) : Promise.resolve(value);
  const etcd = {
    list: () => reach([]),
    get: () => reach(entry),
    lock: () => reach(undefined),
    lease: () => reach(undefined),
    put: (_: string, text: string) => reach(stored = text),
    async *watch(_: unknown, { signal }: { signal: AbortSignal }) {
      yield* await new Promise<never>((_, reject) => signal.addEventListener("abort", reject));
    },
  };
  const folder = stack.use(temporaryFolder()).path;
  const certificates = new Certificates(
    { etcd, folder, prefix: "/", secretKey: new Uint8Array(32) } as unknown as Member,
    { agreesToTerms: true, directoryUrl: "https://127.0.0.1:0/" },
    ({ message }) => void events.push(message),
    () => {},
  );
  const tick = async (durationMs: number, ...expected: string[]) => {
    for (const _ of [1, 2]) certificates.tick();
    await time.pass(durationMs);
    assertEquals(events.splice(0), expected);
  };
  certificates.setDomains(["bare", "a.local", "a.example"]);
  await tick(0, "certificates were not read");
  isDown = false;
  await tick(5_000);
  isDown = true;
  await tick(5_000, "certificate was not ordered");
  isDown = false;
  await tick(0, "a damaged certificate is ordered again", "certificate was obtained");
  await tick(0);
  assertEquals(certificates.current, [{ cert: kept.cert, key: kept.key }]);
  nowMs = Date.parse(validTo);
  await tick(0, "order", "certificate was obtained");
  await certificates.close();
  assertEquals(events, []);
});
