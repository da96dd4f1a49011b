// @ts-nocheck: tests need no type annotations
/** Takes a browser through every view of the console: empty, with data, and after an error. */
import { formatCommit, formatTree, Repository } from "../../git/plumbing.ts";
import { RICH_MESSAGE, sendMail } from "../../servers/mail/_test_client.ts";
import { AmqpClient } from "../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";

const hex = (text) => new TextEncoder().encode(text).toHex();
const LONG_KEY = "long:".repeat(30);
const TABLES = [
  "CREATE TABLE users (id integer PRIMARY KEY, name text NOT NULL, profile json)",
  "CREATE TABLE orders (id integer PRIMARY KEY, buyer integer REFERENCES users, total numeric)",
  `INSERT INTO users WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 40)
   SELECT n, 'User ' || n, '{"tags":["a","b"]}' FROM c`,
  "INSERT INTO orders SELECT id, id, id * 1.5 FROM users",
];

/** Views of single things, to which no tab leads. */
const DETAILS = [
  `redis?hex=${hex("user:1")}`,
  `redis?hex=${hex(LONG_KEY)}&done=Saved.`,
  `kv?prefix=!planets!%3D&hex=${hex("!planets!=earth")}`,
  `sql?table=users&${new URLSearchParams({ row: '=["n2"]' })}`,
  ["sql", { statement: "SELECT * FROM users JOIN orders ON buyer = users.id", do: "explain" }],
  "orm?table=albums&view=structure",
  "git?repo=engine.git",
  "git?repo=engine.git&view=log",
  "git?repo=engine.git&view=branches",
  "git?repo=engine.git&view=commit",
  "git?repo=engine.git&view=blame&path=README.md",
  "rpc?method=/groundwork.chat.v1.ChatService/SendMessage",
  "broker?queue=mail",
  "broker?topic=orders",
  "search?q=tea",
  "s3?bucket=photos",
  `s3/details?bucket=photos&key=${"a long name ".repeat(12)}.txt`,
  "redis?new=hash",
  "sql?table=orders&view=structure&column=total",
  "prometheus?query=vector(time())",
];

/** Each is a path, or a path and the form that is posted to it. */
const ERRORS = [
  ["sql", { statement: "SELECT wrong FROM users" }],
  "sql?table=users&where=id&is=%3D&value=one",
  ["orm", { statement: "SELEC 1" }],
  ["redis", { command: "INCR user:1" }],
  `redis?hex=${hex("gone")}`,
  "raft?row=%3Dgone",
  "sharded?row=%3Dgone",
  "broker?queue=gone",
  "search?index=gone",
  "prometheus?query=rate(up",
  `logs?${new URLSearchParams({ text: '{source="a' })}`,
  "git?repo=gone.git",
  "files/gone/",
  "nothing",
];

/** A repository with a README, so that its page has all that there is. */
function makeRepository(path) {
  using repository = Repository.init(path, { bare: true });
  const { objects, refs } = repository;
  const readme =
    "# Engine\n\nText, `code` and [a link](https://a.example).\n\n> quoted\n\n|a|\n|-|\n|1|\n";
  const id = objects.write("blob", new TextEncoder().encode(readme));
  const tree = objects.write("tree", formatTree([{ name: "README.md", id, mode: 0o100644 }]));
  const who = "Ada <a@b> 1700000000 +0000";
  const commit = formatCommit({
    tree,
    parents: [],
    author: who,
    committer: who,
    extra: [],
    message: "First\n\nWith a body.\n",
  });
  refs.update({ name: "refs/heads/main", newId: objects.write("commit", commit) });
}

async function fill(services, dataDir) {
  const urlsOf = (path) =>
    services.find(({ page }) => page?.path === path).endpoints.map(({ url }) => url);
  const post = async (url, body) => {
    const headers = typeof body === "string" ? { "content-type": "application/json" } : {};
    const response = await fetch(url, { method: "POST", body, headers }),
      text = await response.text();
    if (!response.ok) throw new Error(`${url}: ${text}`);
  };
  const { url } = services.at(-1).endpoints[0];
  const submit = (path, form) => post(url + path, new URLSearchParams(form));
  await Deno.writeTextFile(`${dataDir}/files/${"a long name ".repeat(12)}.txt`, "a");
  makeRepository(`${dataDir}/git/engine.git`);
  await submit("redis", { command: `SET "${LONG_KEY}" "{\\"a\\": 1}" EX 10000` });
  await submit("redis", { command: "HSET user:1 name Ada email ada@example.com" });
  for (const statement of TABLES) await submit("sql", { statement });
  for (const [path, text0] of [["raft", "config/limit"], ["sharded", '["users", 1]']]) {
    await submit(`${path}/row?row=new`, { was0: "", text0, was1: "", text1: '{"a":1}' });
  }
  await post(new URL("/shop/_doc?refresh", urlsOf("/search")[0]), '{"title":"Green tea"}');
  const values = [[`${Date.now()}000000`, '{"level":"error","msg":"The payment timed out"}']];
  const streams = [{ stream: { source: "api" }, values }];
  await post(new URL("/loki/api/v1/push", urlsOf("/logs")[0]), JSON.stringify({ streams }));
  // The checks cannot look into the sandbox that HTML is shown in.
  await sendMail(urlsOf("/mail")[0], RICH_MESSAGE.replace("text/html", "text/x-other"));
  await submit("s3", { create: "photos" });
  const upload = new FormData();
  upload.set("file", new Blob(["a"]), `${"a long name ".repeat(12)}.txt`);
  await post(`${url}s3?bucket=photos`, upload);
  await using amqp = await AmqpClient.connect(urlsOf("/broker")[0]);
  await using kafka = await KafkaClient.connect(urlsOf("/broker")[1]);
  amqp.send(1, "queue.declare", { queue: "mail", noWait: true });
  amqp.publish(1, { routingKey: "mail" }, new TextEncoder().encode('{"to":"ada"}'));
  await amqp.call(1, "queue.bind", { queue: "mail", exchange: "amq.topic", routingKey: "a.#" });
  await kafka.createTopic("orders");
  await kafka.producer().send("orders", { key: "eu", value: '{"total":12}' });
  await kafka.commit("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
}

async function open(page, url, view) {
  const [path, form] = [view].flat();
  await page.navigate(url + path);
  if (path === "playground") {
    await page.waitFor(`document.querySelectorAll("#engine-rows tr").length > 0`);
  }
  if (form === undefined) return path;
  await page.evaluate(`{
    const form = Object.assign(document.createElement("form"), { method: "post" });
    for (const [name, value] of Object.entries(${JSON.stringify(form)})) {
      form.append(Object.assign(document.createElement("input"), { name, value }));
    }
    window.isOld = true;
    document.body.appendChild(form).submit();
  }`);
  await page.waitFor(`!window.isOld && document.readyState === "complete"`);
  return `${path} ${Object.values(form)[0]}`;
}

/** Shows each view in `page`, and yields its state and name. The last of `services` is the console. */
export async function* visitViews(page, services, dataDir, withEmpty) {
  const { url } = services.at(-1).endpoints[0];
  const linksOf = (selector) =>
    page.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})]
      .map((link) => link.pathname.slice(1) + link.search)`);
  for (const state of withEmpty ? ["empty", "full"] : ["full"]) {
    if (state === "full") await fill(services, dataDir);
    await page.navigate(url);
    for (const path of await linksOf("#pages a")) {
      yield [state, await open(page, url, path)];
      for (const tab of await linksOf("nav[aria-label=Views] a:not([aria-current])")) {
        yield [state, await open(page, url, tab)];
      }
    }
  }
  for (const view of DETAILS) yield ["full", await open(page, url, view)];
  for (const view of ERRORS) yield ["error", await open(page, url, view)];
}
