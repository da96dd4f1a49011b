/** Makes the manual's picture of the console, `docs/console.png`. Needs Chromium. */
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { loadServices, Stack } from "../../cloud/mod.ts";
import { ROOT } from "../_project.ts";

const MAX_BYTES = 150_000;
const NAMES = ["postgres", "redis", "elasticsearch", "broker", "prometheus", "loki", "console"];
const STATEMENT = `CREATE TYPE status AS ENUM ('new', 'paid', 'shipped', 'refunded');
  CREATE TABLE customers (id serial PRIMARY KEY, name text);
  CREATE TABLE products (sku text PRIMARY KEY, title text);
  CREATE TABLE orders (id serial PRIMARY KEY, customer int REFERENCES customers, status status,
    total numeric, placed date, details jsonb);
  CREATE VIEW revenue AS SELECT placed, sum(total) FROM orders GROUP BY placed;
  INSERT INTO customers (name) SELECT first || ' ' || last
  FROM unnest('{Ada,Grace,Edsger,Barbara,Donald}'::text[]) first, unnest('{Okafor,Tanaka,Moreau,Silva}'::text[]) last
  ORDER BY md5(first || last);
  INSERT INTO orders (customer, status, total, placed, details)
  SELECT n * 7 % 20 + 1, (enum_range(NULL::status))[n * n % 7 % 4 + 1], n * 37 % 200 + 0.95,
    date '2026-03-01' + n / 4, jsonb_build_object('items', n % 4 + 1, 'gift', n % 3 = 0)
  FROM generate_series(1, 1000) n`;

const executable = findChromium();
if (executable === undefined) throw new Error("Cannot take the picture: Chromium is not in PATH");
using folder = temporaryFolder();
const services = await loadServices(Object.fromEntries(NAMES.map((name) => [name, { port: 0 }])));
await using stack = new Stack(services, { dataDir: folder.path });
await stack.start();
const url = `${services.at(-1)!.endpoints[0]!.url}sql?table=orders`;
await (await fetch(url, { method: "POST", body: new URLSearchParams({ statement: STATEMENT }) }))
  .text();
await using browser = await Chromium.launch(executable);
const page = await browser.open(url, 1280, 630);
await page.waitFor(`document.getElementById("live").dataset.state === "live"`);
await page.evaluate(`document.querySelector("#rows tbody").rows[3].cells[2]
  .dispatchEvent(new MouseEvent("dblclick", { bubbles: true }))`);
await page.waitFor(`document.querySelector("#cell-choices li")`);
const picture = await page.screenshot();
if (picture.length > MAX_BYTES) throw new Error(`The picture has more than ${MAX_BYTES} bytes`);
Deno.writeFileSync(`${ROOT}/docs/console.png`, picture);
