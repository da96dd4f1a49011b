// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { sendMail } from "../../servers/mail/_test_client.ts";
import { find, User } from "../console/_test_user.ts";
import { Stack } from "../stack/stack.ts";
import { loadServices } from "./load_services.ts";

const executable = findChromium();
const NAMES = [
  "postgres",
  "mail",
  "s3",
  "files",
  "broker",
  "prometheus",
  "etcd",
  "elasticsearch",
  "console",
];
const ALERT = "main [role=alert]:not([hidden])";
const hex = (text) => new TextEncoder().encode(text).toHex();

ifAllowed.test("forms act once, and on what their pages show (needs Chromium)", {
  ignore: executable === undefined,
  // Its many steps share one deadline. Each wait in them has its own.
  timeout: 20 * 60_000,
}, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const services = await loadServices({
    ...Object.fromEntries(NAMES.map((name) => [name, { port: 0 }])),
    redis: { port: 0, password: "sesame" },
    grpc: { port: 0 },
    kv: {},
  });
  const dataDir = cleanup.use(temporaryFolder()).path;
  const stack = cleanup.use(new Stack(services, { dataDir, log: () => {} }));
  await stack.start();
  const serviceOf = (name) => services.find(({ displayName }) => displayName === name);
  const urlOf = (name) => serviceOf(name).endpoints[0].loginUrl ?? serviceOf(name).endpoints[0].url;
  const url = urlOf("console");
  const page = await cleanup.use(await Chromium.launch(executable)).open(url, 1360, 850);
  const user = new User(page);

  const sql = async (text) => {
    await using client = await PostgresConnection.connect(urlOf("postgres"));
    return (await client.script(text, { asArray: true })).at(-1).rows.flat().join();
  };
  const redis = async (...command) => {
    await using client = await RedisClient.connect(urlOf("redis"));
    return await client.command(...command);
  };
  const post = async (path, fields) => {
    const body = new URLSearchParams(fields);
    await (await fetch(url + path, { method: "POST", body })).body.cancel();
  };

  let posts = 0;
  await page.send("Network.enable");
  page.browser.listeners.add(({ method, params }) => {
    const request = method === "Network.requestWillBeSent" && params.request;
    if (request?.method === "POST" && !/\/(?:session|complete|consequences)\b/.test(request.url)) {
      posts++;
    }
  });
  /** Double-clicks, waits for a text, and checks that the browser has sent one request. */
  const sendsOnce = async (button, fields, selector, text) => {
    await user.fills(fields);
    const before = posts;
    await user.doubleClicks(button);
    await user.sees(selector, text);
    assertEquals(posts - before, 1, button);
  };
  const reloads = async () => {
    const before = posts;
    await page.evaluate("window.isOld = true");
    await page.send("Page.reload");
    await page.waitFor("!window.isOld");
    assertEquals(posts, before);
  };

  await t.step("an import runs once, and its sorted pages have each row once", async () => {
    const lines = Array.from({ length: 250 }, (_, n) => `${n},${n % 3}\n`);
    for (const [text, rows] of [[lines.join(""), /250 rows/], ["250,0\n", /1 row/]]) {
      await page.navigate(`${url}sql?view=import`);
      await user.chooses("#file", "items.csv", `n,kind\n${text}`);
      await sendsOnce(
        "#upload",
        {},
        "#import",
        text.length > 9 ? /Preview/ : /The table items exists/,
      );
      await sendsOnce("button[value=import]", {}, ".done", rows);
    }

    const shown = [];
    await page.navigate(`${url}sql?table=items&sort=kind`);
    for (let number = 1; number <= 3; number++) {
      shown.push(
        ...await page.evaluate(
          "[...rows.tBodies[0].rows].map(({ cells }) => +cells[2].textContent)",
        ),
      );
      if (number < 3) await user.follows("#next");
    }
    assertEquals(shown.sort((a, b) => a - b), Array.from({ length: 251 }, (_, n) => n));
  });

  await t.step("rows that have changed are neither deleted nor overwritten", async () => {
    await page.navigate(`${url}sql?table=items&where=n&is=%3C&value=4`);
    await sql("UPDATE items SET kind = 9 WHERE n = 2");
    await user.clicks("#choose-all");
    await user.follows("#delete-rows");
    await user.sees("#grid-problem", /Nothing was deleted: 1 row has changed/);
    await user.clicks("#choose-all");
    await sendsOnce("#delete-rows", {}, ".empty", /No rows/);
    assertEquals(await sql("SELECT count(*) FROM items"), "247");

    await sql("CREATE TABLE notes (id serial PRIMARY KEY, body text)");
    await page.navigate(`${url}sql?table=notes&row=new`);
    await sendsOnce("[value=save]", { "[name=text1]": "a" }, "#rows tbody", /^Open1a$/);
    await user.follows("#rows td a");
    await sql("UPDATE notes SET body = E'b\\r\\n'");
    await user.follows("[value=save]", { "[name=text1]": "c\nd" });
    await user.sees("#grid-problem", /Nothing was saved.*body is "b/);
    await reloads();
    await sendsOnce("[value=save]", { "[name=text1]": "c\nd" }, "#rows tbody", /^Open1c\sd$/);
    assertEquals(await sql("SELECT body FROM notes"), "c\r\nd");

    await sql("UPDATE notes SET body = 'e'");
    await page.evaluate(
      `rows.tBodies[0].rows[0].cells[2].dispatchEvent(new MouseEvent("dblclick", { bubbles: true }))`,
    );
    await page.waitFor(find(".cell-editor"));
    await user.types("f");
    await user.presses("Enter");
    await user.sees(".cell-editor .problem", /body is "e"/);
    await user.presses("Enter");
    await user.sees("#grid-status", /Saved body/);
    assertEquals(await sql("SELECT body FROM notes"), "f");
  });

  await t.step(
    "a table's forms and the editor send once, and notice a changed column",
    async () => {
      await page.navigate(`${url}sql/create`);
      await sendsOnce(
        "[value=create]",
        { "[name=table]": "log", "[name=name1]": "line" },
        "#rows-title",
        /^log/,
      );
      await page.navigate(`${url}sql?table=log&view=structure&column=line`);
      await sql("ALTER TABLE log ALTER line SET DEFAULT 'x'");
      await sendsOnce(
        "[value=save]",
        { "[name=name]": "text" },
        "#error",
        /column line has changed/,
      );

      await page.navigate(`${url}sql?view=sql`);
      await sendsOnce(
        "[value=run]",
        { "#statement": "INSERT INTO log DEFAULT VALUES" },
        "#message",
        /1 row/,
      );
      await sendsOnce("[value=run]", { "#statement": "COMMIT" }, "#message", /no open transaction/);
      await user.fills({ "#statement": "" });
      await page.evaluate("statement.focus()");
      await user.types("SELECT $$it's$$ FROM log");
      await user.sees(".source .token-keyword:last-of-type", /^FROM$/);
    },
  );

  await t.step("a file that is too large is refused before it is sent", async () => {
    await page.navigate(`${url}sql?view=import`);
    await page.evaluate(`{
      const chosen = new DataTransfer();
      chosen.items.add(new File([new Uint8Array(64 * 2 ** 20 + 1)], "large.csv"));
      file.files = chosen.files;
      file.dispatchEvent(new Event("change", { bubbles: true }));
    }`);
    assertEquals(await page.evaluate("file.validationMessage"), "Choose a file of up to 64 MiB.");
  });

  await t.step("Cancel spares another statement than the one that was shown", async () => {
    await using client = await PostgresConnection.connect(urlOf("postgres"));
    await page.navigate(`${url}sql?view=sessions`);
    await client.script("SELECT 1");
    await sendsOnce(`[name=cancel][value="${client.processId}"]`, {}, ALERT, /has changed/);
  });

  await t.step("a reload does not restore a snapshot again", async () => {
    await page.navigate(`${url}sql?view=snapshots`);
    await sendsOnce("[value=save]", { "#snapshots .field": "first" }, "#snapshots tbody", /first/);
    await post("sql/snapshots", { do: "replace", name: "first" });
    await sendsOnce("[value=restore]", {}, ALERT, /snapshot has changed/);
    await sendsOnce("[value=restore]", {}, ".done", /first/);
    await sql("INSERT INTO log DEFAULT VALUES");
    await reloads();
    assertEquals(await sql("SELECT count(*) FROM log"), "2");
  });

  await t.step(
    "a stopped service has no transaction, and can be started from its page",
    async () => {
      await page.navigate(`${url}sql?view=sql`);
      await sendsOnce("[value=run]", { "#statement": "BEGIN" }, "#error", /session has ended/);
      await sendsOnce("[value=run]", {}, "#session", /Open transaction/);
      await stack.control(serviceOf("postgres").name, "stop");
      await user.sees("#session", /Session ended/);
      await reloads();
      const banners =
        `[...document.querySelectorAll(".banner")].filter((node) => node.checkVisibility())`;
      assertEquals(await page.evaluate(`${banners}.map(({ id }) => id)`), ["stopped"]);
      await sendsOnce("#stopped button", {}, "#tables", /notes/);
    },
  );

  await t.step("Redis removes the element that it shows, and appends once", async () => {
    await redis("RPUSH", "q", "job1", "job2", "job3");
    await page.navigate(`${url}redis?hex=${hex("q")}`);
    await redis("LPUSH", "q", "job0");
    await sendsOnce("[data-confirm^='Remove job2']", {}, ALERT, /element has changed/);
    await sendsOnce("[data-confirm^='Remove job2']", {}, ".done", /Removed/);
    await sendsOnce("[value=add]", { "[name=first]": "job4" }, ".done", /Saved/);
    assertEquals(await redis("LRANGE", "q", "0", "-1"), ["job0", "job1", "job3", "job4"]);

    await sendsOnce("[value=expire]", { "[name=seconds]": "-1" }, ALERT, /positive/);
    await sendsOnce("[value=rename]", { "[name=name]": "r" }, "#key-title", /^r$/);
    await user.clicks("#delete-matching");
    await user.sees("dialog .danger", /Delete 1 key/);
    await redis("SET", "other", "1");
    await user.clicks("dialog .danger");
    await user.sees("dialog [role=status]", /Nothing was deleted: 2 keys/);
    assertEquals(await redis("DBSIZE"), 2);
  });

  await t.step("Redis adds a key, runs a command and publishes once", async () => {
    await page.navigate(`${url}redis?new=string`);
    await user.sees(".copy", /Replace PASSWORD/);
    await user.findsItTidy();
    await sendsOnce(
      "[value=create]",
      { "[name=name]": "n", "[name=first]": "1" },
      ".done",
      /Added/,
    );
    await sendsOnce(".redis-commands [type=submit]", { "#command": "INCR n" }, "#log", /2/);
    await page.navigate(`${url}redis?view=pubsub`);
    await sendsOnce("#publish button", { "#publish [name=channel]": "a" }, "#published", /Sent/);
    await page.navigate(`${url}redis?view=slow`);
    await sendsOnce("[action*=slow] button", {}, "h1", /Redis/);
  });

  await t.step(
    "Redis saves only over the value that it shows, and keeps what was typed",
    async () => {
      const changes = [
        [() => redis("SET", "s", "new"), /now "new", has changed/, "string"],
        [() => redis("PEXPIREAT", "s", "1"), /has expired/, "none"],
        [() => redis("DEL", "s").then(() => redis("HSET", "s", "a", "b")), /type hash/, "hash"],
        [() => stack.control("redis", "stop"), /not run|Cannot show/],
      ];
      for (const [change, message, type] of changes) {
        await redis("SET", "s", "token");
        await page.navigate(`${url}redis?hex=${hex("s")}`);
        await page.evaluate(`${find("#value")}.focus()`);
        await user.types("my ");
        await change();
        await sendsOnce("[value=save]", {}, "#details [role=alert]", message);
        if (type !== "hash") {
          assertEquals(await page.evaluate(`${find("#value")}.value`), "my token");
        }
        if (type) {
          assertEquals(await redis("TYPE", "s"), type);
        }
      }
    },
  );

  await t.step("the inbox deletes what its search has found", async () => {
    const send = (subject) => sendMail(urlOf("mail"), `Subject: ${subject}\n\nHello`);
    for (const subject of ["bob 1", "ada 1", "bob 2", "ada 2"]) await send(subject);
    await page.navigate(`${url}mail?q=subject:bob`);
    const shownForm = await page.evaluate(`[...new FormData(${find("#list form")})]`);
    await sendsOnce("#list .danger", {}, "#list", /^\s*2 messages[^]*ada 2[^]*ada 1/);
    await sendsOnce("#message .danger", {}, "#list h2", /^1 message/);

    await send("bob 3");
    await post("mail/delete", shownForm);
    await page.navigate(`${url}mail`);
    await user.sees("#list h2", /^2 messages/);
  });

  for (const [path, name] of [["s3?bucket=box", "a%22b\\c.txt"], ["files/", "a%22b.txt"]]) {
    await t.step(`${path} asks before it replaces a file, and keeps its name`, async () => {
      const content = async () =>
        (await fetch(await page.evaluate(`(${find("td a.button")} ?? ${find(".file a")}).href`)))
          .text();
      if (path.startsWith("s3")) {
        await page.navigate(`${url}s3`);
        await sendsOnce("#create + button", { "#create": "box" }, ".file", /box/);
      }
      await page.navigate(url + path);
      await user.chooses("#upload", name, "first");
      await sendsOnce("#upload + button", {}, ".file", /txt/);
      assertEquals((await page.evaluate(`${find(".file")}.textContent`)).trim(), name);

      for (const [agrees, expected] of [[false, "first"], [true, "second"]]) {
        await user.chooses("#upload", name, "second");
        await page.evaluate(
          `window.isOld = true; window.confirm = () => ${agrees}; ${
            find("#upload + button")
          }.click()`,
        );
        await page.waitFor("!window.isOld");
        assertEquals(await content(), expected);
      }

      const body = new FormData();
      for (
        const field of [["name", name], ["replace", "yes"], ["file", new Blob(["the third"])]]
      ) body.set(...field);
      await (await fetch(url + path, { method: "POST", body })).body.cancel();
      await sendsOnce("[name=delete]", {}, ALERT, /has changed/);
      await page.navigate(url + path);
      await sendsOnce("[name=delete]", {}, ".empty", /No objects|is empty/);
      await sendsOnce("#folder + button", { "#folder": "sub" }, ".file", /sub/);
    });
  }

  await t.step("the broker publishes once, also after a reload", async () => {
    await page.navigate(`${url}broker?view=publish`);
    await sendsOnce(
      "[value=publish]",
      { "[name=to]": "exchange amq.fanout" },
      ".notice",
      /No queue/,
    );
    await reloads();
  });

  await t.step("Elasticsearch stores a document once, also after two quick keys", async () => {
    await page.navigate(`${url}search?view=requests`);
    await sendsOnce(
      "#request-form .primary",
      { "#requests": "POST /a/_doc\n{}" },
      "#results",
      /created/,
    );

    const before = posts;
    await user.fills({ "#requests": "POST /second/_doc\n{}" });
    await page.evaluate("requests.form.requestSubmit(); requests.form.requestSubmit()");
    await user.sees("#results", /second/);
    assertEquals(posts - before, 1);
  });

  await t.step("a gRPC method is called once, also after a reload", async () => {
    await page.navigate(`${url}rpc?method=/groundwork.chat.v1.ChatService/SendMessage`);
    await sendsOnce("form[method=post] .primary", {}, "body[data-posted]", /SendMessage/);
    await reloads();
  });

  await t.step("a dashboard loses no other panel than the one that was shown", async () => {
    for (const title of ["one", "two"]) {
      await post("prometheus/add", { dashboard: "d", title, query: "up" });
    }
    await page.navigate(`${url}prometheus?view=dashboards&id=d`);
    await post("prometheus/remove?id=d", { panel: "0" });
    await sendsOnce("[name=panel]", {}, ALERT, /dashboard has changed/);
    await reloads();
    await user.sees(".board h3", /two/);
    await sendsOnce("#delete", {}, ".empty", /no dashboards/);
    await user.chooses("#file", "a.json", '{"title":"Imported","panels":[]}');
    await sendsOnce("#import", {}, "#choices h2", /Imported/);
  });

  await t.step("etcd and the key-value store notice another value", async () => {
    await page.navigate(`${url}raft?row=new`);
    await sendsOnce(
      "[value=save]",
      { "[name=text0]": "k", "[name=text1]": "a" },
      "#rows tbody",
      /ka/,
    );
    await user.follows("#rows td a");
    await post("raft/row?row=%3Dk", { was1: "", text1: "b" });
    await sendsOnce("[value=delete]", {}, "#grid-problem", /Nothing was deleted/);

    await page.navigate(`${url}kv?key=k`);
    await post("kv", { action: "put", hex: hex("k"), value: "other" });
    await sendsOnce("[value=put]", { "#answer": "mine" }, ALERT, /entry has changed/);
  });
});
