import { assertEquals } from "@std/assert";
import { findAvoidableSkips } from "./check_skips.ts";

const TOTALS = "9 passed, 0 failed, 1 skipped";

Deno.test("a skip for want of a program or a privilege is avoidable, and so is one without a reason", () => {
  const lines = [
    "skipped: a_test.ts: it exchanges files (ignored: git-lfs is not installed)",
    "skipped: a_test.ts: it makes descriptors (needs protoc)",
    "skipped: a_test.ts: it reads a backup (Deno) (ignored: no etcd)",
    "skipped: a_test.ts: the commands > etcdctl get a (ignored: the program is not in PATH)",
    "skipped: a_test.ts: it boots (needs GROUNDWORK_KERNEL)",
    "skipped: a_test.ts: it gives no reason",
    "skipped: a_test.ts: it runs a container (needs root on Linux)",
    "skipped: a_test.ts: it passes the suite, and soaks (needs h2spec)",
    "skipped on Deno: a_test.ts: it prints as Lua does (lua5.1 is missing)",
    "skipped Windows: wine is not installed",
    "skipped the sandbox and Wine: they need unshare and ip on Linux",
    "skipped the cores on Chromium: it is not installed",
  ];
  assertEquals(findAvoidableSkips([...lines, TOTALS].join("\n")), lines);
});

Deno.test("a skip that no machine would remove is not avoidable", () => {
  const lines = [
    "skipped: a_test.ts: it grows (soak)",
    "skipped: a_test.ts: it boots (needs GROUNDWORK_KERNEL and GROUNDWORK_SOAK)",
    "skipped: a_test.ts: a method (left out: any token is a method (RFC 9110, section 9.1))",
    "skipped: a_test.ts: it may not read a folder (not as root)",
    "skipped: a_test.ts: it passes (ignored: the suite etcd3 is absent)",
    "skipped: a_test.ts: it passes (ignored: no grpc-node in GROUNDWORK_SUITES)",
    "skipped suite: etcd3, which a_test.ts reads",
    "skipped on 20 (SQLite needs Deno or Node.js 22.13): a_test.ts: it stores",
    "skipped on 20.16 (the stack or a command line): a_test.ts: (the whole file)",
    "skipped on Chromium: cors() on App, which needs all headers",
    "skipped the cores on Bun: --brief",
    "Skipped tests, by reason:",
  ];
  assertEquals(findAvoidableSkips([...lines, TOTALS].join("\n")), []);
});

Deno.test("`soak` may leave out the tests that are left to it only in its later parts", () => {
  const line = (part: string) => `skipped: ${part}_test.ts: it boots (needs soak and QEMU)`;
  const output = [line("first"), TOTALS, line("later"), TOTALS].join("\n");
  assertEquals(findAvoidableSkips(output, true), [line("first")]);
});
