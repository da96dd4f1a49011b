import { serve } from "@groundwork/std/web/server";
import assert from "node:assert/strict";
import { Webhook } from "standardwebhooks";
import { startBoard, Visitor } from "./_test_board.ts";
import { MAX_FILE_BYTES } from "./messages.ts";

Deno.test("only members can read, post or listen", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const eve = await new Visitor(board, "Eve").signUp();
  const guest = new Visitor(board, "Guest");
  const { path } = await ada.createOrganization("Engines");
  await ada.submit(path, { body: "A secret" });
  const form = { body: "Intruder", token: crypto.randomUUID() };

  assert.equal((await guest.send(path)).path, "/login");
  assert.equal((await guest.send(path, form)).path, "/login");
  assert.equal((await guest.listen(path)).isOpen, false);
  assert.equal((await eve.send(path)).status, 404);
  assert.equal((await eve.send(path, form)).status, 404);
  assert.equal((await eve.listen(path)).isOpen, false);
  assert.doesNotMatch((await ada.send(path)).text, /Intruder/);

  const other = await ada.createOrganization("Looms");
  assert.doesNotMatch((await ada.send(other.path)).text, /A secret/);
});

Deno.test("a message reaches its board's sockets as text, until their user logs out", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const engines = await ada.createOrganization("Engines");
  const looms = await ada.createOrganization("Looms");
  const onEngines = await ada.listen(engines.path);
  const onLooms = await ada.listen(looms.path);

  await ada.submit(engines.path, { body: "<i>Hi</i>" });
  await board.runJobs();
  await ada.submit(engines.path, { body: "Too late" });
  await ada.send("/logout", {});
  await board.runJobs();

  const received = await onEngines.closed;
  assert.equal(received.length, 1);
  assert.match(received[0], /<b>Ada<\/b>: &lt;i&gt;Hi&lt;\/i&gt;/);

  await board.disposeAsync();
  assert.deepEqual(await onLooms.closed, []);
});

Deno.test("an upload is a download, and only for members", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const eve = await new Visitor(board, "Eve").signUp();
  const { path } = await ada.createOrganization("Engines");

  const file = new File(["<script>alert(1)</script>"], "Grüße.html", { type: "text/html" });
  const page = await ada.submit(path, { body: "My notes", file });
  const link = /href="([^"]+)">Grüße.html/.exec(page.text)![1];
  const { text, headers } = await ada.send(link);
  assert.equal(text, await file.text());
  assert.equal(headers.get("content-type"), "application/octet-stream");
  assert.equal(headers.get("x-content-type-options"), "nosniff");
  assert.match(headers.get("content-disposition")!, /^attachment;.*Gr%C3%BC%C3%9Fe.html/);

  const own = await eve.createOrganization("Looms");
  assert.equal((await eve.send(link)).status, 404);
  assert.equal((await eve.send(link.replace(path, own.path))).status, 404);
  assert.equal((await new Visitor(board, "Guest").send(link)).path, "/login");
  assert.equal((await ada.send(`${path}/files/99999999999`)).status, 404);
});

Deno.test("a file that is too large gets a message, and keeps the typed text", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const { path } = await ada.createOrganization("Engines");

  const file = new File([new Uint8Array(MAX_FILE_BYTES + 1)], "large.bin");
  const page = await ada.submit(path, { body: "My notes", file });
  assert.equal(page.status, 422);
  assert.match(page.text, /<small>The file is larger than 5 MB/);
  assert.match(page.text, /value="My notes"/);
});

Deno.test("a double click gives one message, and one signed webhook that is retried", async () => {
  const secret = `whsec_${crypto.getRandomValues(new Uint8Array(32)).toBase64()}`;
  const calls: { body: string; headers: Record<string, string> }[] = [];
  await using receiver = serve({ port: 0 }, async (request) => {
    calls.push({ body: await request.text(), headers: Object.fromEntries(request.headers) });
    return new Response(null, { status: calls.length === 1 ? 503 : 204 });
  });
  await using board = await startBoard({ WEBHOOK_URL: `${receiver.url}`, WEBHOOK_SECRET: secret });
  const ada = await new Visitor(board, "Ada").signUp();
  const { id, path } = await ada.createOrganization("Engines");

  const form = { body: "Only once", token: crypto.randomUUID() };
  await Promise.all([ada.send(path, form), ada.send(path, form)]);
  assert.equal((await ada.send(path)).text.match(/Only once/g)?.length, 1);

  await board.runJobs();
  await board.jobs.retryAll(board.db, { name: "send_webhook" });
  await board.runJobs();
  assert.equal(calls.length, 2);
  assert.equal(calls[0].headers["webhook-id"], calls[1].headers["webhook-id"]);

  const { body, headers } = calls[1];
  new Webhook(secret).verify(body, headers); // throws if the signature is wrong
  const { type, data } = JSON.parse(body);
  assert.equal(type, "message.created");
  assert.equal(data.organizationId, id);
  assert.equal(data.body, "Only once");
});

Deno.test("a refused profile is shown again, and a saved one can be cleared", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const alan = await new Visitor(board, "Alan").signUp();
  const profile = { nickname: "A", about: "Hi", "skills[0][name]": "Go", "skills[0][years]": ".5" };
  assert.equal((await ada.send("/profile", profile)).path, "/");
  assert.match((await ada.send("/profile")).text, /value="0.5"/);

  const taken = await alan.send("/profile", profile);
  assert.equal(taken.status, 422);
  assert.match(taken.text, /<small>is already taken/);
  assert.match(taken.text, /value="\.5"/);

  await ada.send("/profile", { nickname: "", about: "" });
  assert.equal((await alan.send("/profile", profile)).path, "/");
});

Deno.test("any skill can be removed, and a long text gets an explanation", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const profile = {
    nickname: "",
    about: "",
    "skills[0][name]": "Lisp",
    "skills[0][years]": "9",
    "skills[0][_destroy]": "on",
    "skills[1][name]": "",
    "skills[1][years]": "",
    "skills[2][name]": "Go",
    "skills[2][years]": "2",
  };
  assert.equal((await ada.send("/profile", profile)).path, "/");
  assert.match((await ada.send("/profile")).text, /"skills\[0\]\[name\]" type="text" value="Go"/);

  const long = await ada.send("/profile", { ...profile, about: "茶".repeat(1_900) });
  assert.match(long.text, /<small>has more than 500 characters/);
  const huge = await ada.send("/profile", { ...profile, about: "茶".repeat(30_000) });
  assert.equal(huge.status, 413);
  assert.match(huge.text, /The text or the file is too large/);
});
