import { assertEquals, assertRejects } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { makeCertificates } from "../_internal/testing/certificates.ts";
import { STD_FLAGS } from "../_internal/testing/deno.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { PostgresError, PostgresPool } from "./postgres/mod.ts";

ifAllowed.test("`postgres serve` takes memory limits, and one PEM file as an editor saves it", async () => {
  using folder = temporaryFolder();
  const { ca, cert, key } = makeCertificates();
  const [both, authority] = [`${folder.path}/both.pem`, `${folder.path}/ca.pem`];
  Deno.writeTextFileSync(both, `${cert}${key}\n`);
  Deno.writeTextFileSync(authority, `\ufeff${ca}\n`);
  await using child = new Deno.Command(Deno.execPath(), {
    args: [
      ...[
        "run",
        "-A",
        ...STD_FLAGS,
        fromFileUrl(import.meta.resolve("./cli.ts")),
        "postgres",
        "serve",
      ],
      ...["--port", "0", "--password", "secret", "--tls-cert", both, "--tls-key", both],
      ...["--max-query-bytes", "100000", "--max-database-bytes", "20000"],
    ],
    stdout: "piped",
  }).spawn();
  let output = "";
  for await (const part of child.stdout.pipeThrough(new TextDecoderStream())) {
    if ((output += part).includes("\n")) break;
  }
  const trust = `sslmode=verify-full&sslrootcert=${encodeURIComponent(authority)}`;
  const url = `${/postgres:[^?]+/.exec(output)![0]}?${trust}`;
  await using pool = new PostgresPool(url, { password: "secret" });
  const details = [];
  for (const count of [10_000, 500]) {
    const text = `CREATE TABLE t AS SELECT generate_series(1, ${count})`;
    details.push((await assertRejects(() => pool.query(text), PostgresError)).fields.detail);
  }
  assertEquals(details, [
    "The statement needs more than maxQueryBytes (100000).",
    "The database needs more than maxDatabaseBytes (20000).",
  ]);
});
