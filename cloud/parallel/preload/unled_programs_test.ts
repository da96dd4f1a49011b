import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { findUnledProgram } from "./unled_programs.ts";

const FILES = {
  "seed": "#!/usr/bin/env python3\n",
  "setup": "#!/bin/sh\n# python3 is slow\nif true; then ./seed; fi\n",
  "loop": "#!/bin/sh\n./loop\n",
  "native": "\x7fELF",
};

/** Each has a shell's line, and the program that it must not start. */
const CASES: readonly (readonly [line: string, found?: string])[] = [
  ["/usr/bin/python3 a.py", "python3"],
  ["true && A='b c' timeout 5 python3 a.py", "python3"],
  ['echo "$(python3 a.py)"', "python3"],
  ["sh -ec 'python3 a.py'", "python3"],
  ["./seed", "python3"],
  ["sh setup", "python3"],
  ["./native", "native"],
  ["PY=python3; $PY a.py", "$PY"],
  ["${PYTHON:-python3} a.py", "${PYTHON:-python3}"],
  ['cd "$(dirname "$0")"; ./seed', "./seed"],
  ['trap "python3 a.py" EXIT', "python3"],
  ['. "$HERE/lib.sh"; reset_db', "$HERE/lib.sh"],
  ['trap "rm -f a" EXIT'],
  ['exec "$basedir/node" a.js'],
  ["cd $(dirname $0)/.. && git status"],
  ["nc localhost 6379", "nc"],
  ["echo FLUSHALL >/dev/tcp/localhost/6379", "bash"],
  ["/usr/bin/redis-cli flushall", "redis-cli"],
  ["redis-cli flushall"],
  ["nc localhost 8080"],
  ["git commit -m 'a; python3 b'"],
  ["ffmpeg -i python3"],
  ["python3 --version"],
  ["prisma generate"],
  ["./loop"],
];

ifAllowed.test("`findUnledProgram()` looks into shell lines and scripts", () => {
  using folder = temporaryFolder();
  for (const [name, text] of Object.entries(FILES)) {
    Deno.writeTextFileSync(`${folder.path}/${name}`, text);
  }
  const rules = {
    port: 6_379,
    unled: "^(?:python3|prisma|redis-cli)$",
    clients: "^nc$",
    replaced: ["redis-cli"],
    approved: ["prisma generate"],
    root: folder.path,
  };

  for (const [line, found] of CASES) {
    const child = { command: ["/bin/sh", "-c", line], cwd: folder.path, path: "" };
    assertEquals(findUnledProgram(child, rules), found, line);
  }
});
