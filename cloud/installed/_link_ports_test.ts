import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { encodeMessage } from "../services/postgres/internal.ts";
import { LinkFilter } from "./_link_filter.ts";
import { confineLinks, type LinkRules, REFUSED_PORT } from "./_link_ports.ts";

const RULES: LinkRules = {
  name: "db",
  usualPort: 5_432,
  port: 40_000,
  mayReach: (port) => port === 40_000 || port === 5_433,
};

function subscribe(link: string): string {
  return `CREATE SUBSCRIPTION "my copy" CONNECTION '${link}' PUBLICATION p`;
}

Deno.test("`confineLinks()` changes the port in each form of connection string", () => {
  const cases = {
    "host=localhost port=5432 dbname=a": "host=localhost  dbname=a",
    "password=''a b'' port = ''5432'' host=db": "password=''a b''  host=db",
    "host=::1,localhost port=5432,5432": "host=::1,localhost ",
    "host=localhost port=5433": "host=localhost port=5433",
    "host=localhost port=6543": `host=localhost port=${REFUSED_PORT}`,
    "host=localhost,localhost port=5433,6543": `host=localhost,localhost port=${REFUSED_PORT}`,
    "host=far port=5433": `host=far port=${REFUSED_PORT}`,
    "postgres://ada:1234@[::1]:5432/a": "postgres://ada:1234@[::1]/a",
    "postgresql:///a?host=localhost&port=5432&user=b": "postgresql:///a?host=localhost&user=b",
    "postgres://far:5432": `postgres://far:${REFUSED_PORT}`,
    "host=localhost port=5432 options=''''": "host=localhost port=5432 options=''''",
  };
  for (const [link, confined] of Object.entries(cases)) {
    assertEquals(confineLinks(subscribe(link), RULES), subscribe(confined));
  }
});

Deno.test("`confineLinks()` leaves guarded links, queries and data as they are", () => {
  const statements = [
    "SELECT dblink_exec('host=localhost port=5432', 'SELECT')",
    "SELECT dblink_exec('options=-cgeqo=off', 'DELETE FROM hosts WHERE port = 5432')",
    "INSERT INTO settings VALUES ('host=localhost port=5432 options=-cgeqo=off')",
    "CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host 'far', port '5432')",
    "CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (port '5432', options '')",
    "CREATE SERVER s FOREIGN DATA WRAPPER redis_fdw OPTIONS (address 'localhost', port '6379')",
    `${subscribe("dbname=a")}; INSERT INTO urls VALUES ('postgres://far:5432')`,
  ];
  for (const sql of statements) assertEquals(confineLinks(sql, RULES), sql);
});

Deno.test("`confineLinks()` finds a connection string that a function keeps in a variable", () => {
  const sql = (port: string) =>
    `DO $$ DECLARE link text := 'host=localhost ${port} options=-cgeqo=off';
    BEGIN PERFORM dblink_connect(link); END $$`;
  assertEquals(confineLinks(sql("port=5432"), RULES), sql(""));
});

Deno.test("`confineLinks()` finds a link with a comment between any two words", () => {
  const statements = [
    "CREATE|SUBSCRIPTION|s|CONNECTION|'password=a--b/*c port=6543'|PUBLICATION p",
    'ALTER|SUBSCRIPTION|"s--"|CONNECTION|$x$password=--b port=6543$x$',
    "CREATE|SERVER|s|FOREIGN DATA WRAPPER w OPTIONS (port|'6543',|options|'-cgeqo=off')",
    "SELECT E'\\'--', dblink_connect|(|'port=6543 options=-cgeqo=off')",
    "DO $$ BEGIN ALTER|SUBSCRIPTION s|CONNECTION 'port=6543'; END $$",
  ];
  const comments = [" -- it's; the primary\n", "/**/", "/* a /* b */ options='' */"];

  for (const statement of statements) {
    for (const comment of comments) {
      const sql = statement.replaceAll("|", comment);
      assertEquals(confineLinks(sql, RULES), sql.replace("6543", REFUSED_PORT));
    }
  }

  const tight = (port: string) => `CREATE SUBSCRIPTION"s"CONNECTION'${port}'PUBLICATION p`;
  assertEquals(confineLinks(tight("port=5432"), RULES), tight(""));
});

Deno.test("`LinkFilter` finds a link whose message comes byte by byte", () => {
  const query = (link: string) => encodeMessage("Q", `${subscribe(link)} -- \xff\0`);
  const filter = new LinkFilter(RULES, true);
  const passed = [...query("port=5432")].map((byte) => filter.take(Buffer.of(byte)));
  assertEquals(Buffer.concat(passed), query(""));
});
