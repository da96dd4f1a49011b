import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { listPublished, ROOT } from "../_project.ts";
import { isCredited, originalsOf } from "./_origins.ts";

const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));

Deno.test("`originalsOf()` finds each way to say whose rules a file follows, in comments only", () => {
  const sources: [source: string, originals: string[]][] = [
    ["/** Reads flags by etcd's rules. */", ["etcd"]],
    ["/**\n * The rules that trim an excerpt are\n * PostgreSQL's.\n */", ["PostgreSQL"]],
    ["// The hash of a key. It equals PostgreSQL's, since a dump names it.\n", ["PostgreSQL"]],
    ["  // By the formula of\n  // Prometheus.\n", ["Prometheus"]],
    ["// The rules are those of Loki's source.\n/** Redis' formula. */", ["Redis", "Loki"]],
    ["/** A lexer, ported from Lua. */", ["Lua"]],
    ["/** The port of Kafka. */", []],
    ["/** Our own rules. The reply is Redis'. */", []],
    [`const reason = "by etcd's rules";`, []],
  ];
  for (const [source, originals] of sources) assertEquals(originalsOf(source), originals, source);
});

Deno.test("`isCredited()` needs the file, or its folder, in an entry of the same original", () => {
  const notice = "etcd: a\n  Files: raft/a.ts raft/b/\n\nRedis: b\n  Files: cache/etcd/c.ts";
  const paths = ["raft/a.ts", "raft/b/c.ts", "raft/a.tsx", "raft/c.ts", "cache/etcd/c.ts"];
  assertEquals(paths.filter((path) => isCredited(notice, path, "etcd")), paths.slice(0, 2));
});

Deno.test("NOTICE has the path of each file that says that it follows an original's rules", () => {
  const notice = read("NOTICE");
  const uncredited = listPublished().filter((path) => path.endsWith(".ts")).flatMap((path) =>
    originalsOf(read(path)).filter((original) => !isCredited(notice, path, original))
      .map((original) => `${path} follows ${original}`)
  );
  assertEquals(uncredited, []);
});
