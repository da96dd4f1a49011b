// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { cluster, postgresTest } from "../../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../../orm/postgres/mod.ts";
import { Engine } from "../../mod.ts";
import { checksum, packet, TAG } from "./_openpgp_packets.ts";

const first = async (db, sql, parameters) =>
  Object.values((await db.query(sql, parameters)).rows[0]);

Deno.test("`vector` searches exactly, whatever the index", async () => {
  await using db = await Engine.open();
  await assertRejects(() => db.query("SELECT '[1]'::vector"), Error, "does not exist");
  await db.query(`CREATE EXTENSION vector; CREATE TABLE docs (id int, v vector(3));
    INSERT INTO docs VALUES (1, '[1,2,3]'), (2, ARRAY[4,5,6.5]), (3, '[-1,0,0.1]');
    CREATE INDEX ON docs USING hnsw (v vector_cosine_ops) WITH (m = 16, ef_construction = 64);
    SET hnsw.ef_search = 100`);
  assertEquals(
    await first(db, "SELECT array_agg(id ORDER BY v <-> $1), sum(v)::text FROM docs", ["[3,4,5]"]),
    [[2, 1, 3], "[4,7,9.6]"],
  );
  assertEquals(
    await first(
      db,
      `SELECT '[0,0]'::vector <-> '[3,4]' a, '[1,2]'::vector <#> '[3,4]' b,
      '[1,0]'::vector <=> '[0,2]' c, '{1:3}/2'::sparsevec <+> '{2:4}/2' d, '[0.1,65504]'::halfvec::text e,
      '[0,2]'::vector::sparsevec::text f, binary_quantize('[1,-1]'::vector) <~> B'01' g,
      subvector('[1,2,3]'::vector, 2, 5)::text h, format_type('vector'::regtype, 3)`,
    ),
    [5, -11, 1, 7, "[0.099975586,65504]", "{2:2}/2", 2, "[2,3]", "vector(3)"],
  );
  for (
    const [value, message] of [
      ["[1,2]", "expected 3 dimensions, not 2"],
      ["[1,2,NaN]", "NaN not allowed"],
      ["[]", "at least 1"],
      ["[1,,2]", "invalid input"],
    ]
  ) {
    await assertRejects(() => db.query("INSERT INTO docs VALUES (4, $1)", [value]), Error, message);
  }
});

ifAllowed.test("extensions' values and collations survive a restart, also under another locale", async () => {
  using folder = temporaryFolder();
  const row = `("[0.1,2]","[-6.1035156e-05,1.5]",{2:3}/9,"""a""=>NULL",a.b,*.a@,"a & !b",Ada)`;
  {
    await using db = await Engine.open(folder.path);
    await db.query(`CREATE EXTENSION vector; CREATE EXTENSION hstore; CREATE EXTENSION ltree;
      CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
      CREATE TABLE t (a vector, b halfvec, c sparsevec, d hstore, e ltree, f lquery, g ltxtquery, h text COLLATE folded UNIQUE);
      INSERT INTO t SELECT ('${row}'::t).*; CREATE TABLE words (w text PRIMARY KEY);
      INSERT INTO words VALUES ('Banana'), ('apple'), ('a c'), ('ab'), ('_z'), ('Ab')`);
  }
  await using db = await Engine.open(folder.path, { locale: "en_US.UTF-8" });
  assertEquals(await first(db, "SELECT t::text FROM t WHERE h = 'ADA'"), [row]);
  const { rows } = await db.query("SELECT w FROM words WHERE w > 'A' ORDER BY w LIMIT 9");
  assertEquals(rows.map(({ w }) => w), ["ab", "Ab", "a c", "apple", "Banana", "_z"]);
  assertEquals(
    await first(
      db,
      "SELECT min(w), count(*) FILTER (WHERE w LIKE 'a%')::int, current_setting('lc_collate') FROM words",
    ),
    ["ab", 3, "en_US.UTF-8"],
  );
  await assertRejects(
    () => Engine.open(undefined, { locale: "english" }),
    Error,
    "is not a locale",
  );
});

/** A public and a secret OpenPGP key with one RSA subkey. */
function rsaKeys() {
  const jwk = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({
    format: "jwk",
  });
  const integers = (...names) =>
    Buffer.concat(names.flatMap((name) => {
      const bytes = Buffer.from(jwk[name], "base64url"),
        bits = bytes.length * 8 - Math.clz32(bytes[0]) + 24;
      return [Uint8Array.of(bits >> 8, bits), bytes];
    }));
  const shared = [[4, 0, 0, 0, 0, 1], integers("n", "e")], secret = integers("d", "q", "p", "qi");
  return [
    packet(TAG.publicSubkey, ...shared),
    packet(TAG.secretSubkey, ...shared, [0], secret, checksum(secret)),
  ];
}

postgresTest("PGP messages pass between the engine and PostgreSQL", async () => {
  await using ours = await Engine.open();
  await using theirs = await PostgresConnection.connect(await cluster.createDatabase());
  for (const db of [ours, theirs]) await db.query("CREATE EXTENSION pgcrypto");
  const [publicKey, secretKey] = rsaKeys(), text = "Grüße\n".repeat(4_000);
  const options = [
    "",
    "cipher-algo=aes192, compress-algo=2, convert-crlf=1",
    "sess-key=1, s2k-cipher-algo=aes256, s2k-digest-algo=md5",
    "disable-mdc=1, s2k-mode=0, compress-algo=1",
  ];
  for (const [from, to] of [[ours, theirs], [theirs, ours]]) {
    for (const option of options) {
      const sealed = await first(
        from,
        "SELECT pgp_sym_encrypt($1, 'pw', $3), pgp_pub_encrypt($1, $2, $3)",
        [text, publicKey, option],
      );
      const open =
        "SELECT pgp_sym_decrypt($1, 'pw', $4), pgp_pub_decrypt($2, $3, '', $4), pgp_key_id($2) = pgp_key_id($3)";
      assertEquals(
        await first(to, open, [...sealed, secretKey, option]),
        [text, text, true],
        option,
      );
    }
  }
});

postgresTest("word similarity equals PostgreSQL's on texts with repeated words", async () => {
  await using ours = await Engine.open();
  await using theirs = await PostgresConnection.connect(await cluster.createDatabase());
  for (const db of [ours, theirs]) await db.query("CREATE EXTENSION pg_trgm");
  const sql =
    `SELECT array_agg(word_similarity(left(t, 6), substr(t, 7))::text || strict_word_similarity(left(t, 6), substr(t, 7)) ORDER BY n)
    FROM generate_series(1, 500) n, translate(md5(n::text), '0123456789abcdef', 'aaaaabbbbbccc   ') t`;
  assertEquals(await first(ours, sql), await first(theirs, sql));
});

Deno.test("only the secret key opens a PGP message for a public key", async () => {
  await using db = await Engine.open();
  await db.query("CREATE EXTENSION pgcrypto");
  const [publicKey, secretKey] = rsaKeys();
  const [sealed] = await first(db, "SELECT pgp_pub_encrypt('Grüße', $1)", [publicKey]);
  const open = (key) =>
    first(db, "SELECT pgp_pub_decrypt($1, $2), pgp_key_id($1) = pgp_key_id($2)", [sealed, key]);
  assertEquals(await open(secretKey), ["Grüße", true]);
  await assertRejects(() => open(publicKey), Error, "Cannot decrypt with public key");
  const damaged = secretKey.with(-1, secretKey.at(-1) ^ 1);
  await assertRejects(() => open(damaged), Error, "Wrong key or corrupt data");
});
