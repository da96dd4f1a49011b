import assert from "node:assert/strict";
import { inbox, PASSWORD, startBoard, startProvider, Visitor } from "./_test_board.ts";
import { createAuth } from "./auth.ts";

Deno.test("a sign-up needs the link that a job has mailed, and gets that address", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");
  const alan = new Visitor(board, "Alan");
  await ada.submit("/signup", { email: ada.email });
  assert.deepEqual(await inbox.messages({ to: ada.email }), []);

  const link = await ada.receiveLink("Verify your address");
  const form = { name: "Ada Lovelace", email: alan.email, password: PASSWORD };
  assert.match((await ada.send("/welcome", form)).text, /link is invalid/);
  assert.match((await ada.submit(link.replace("token=", "token=x"), form)).text, /link is invalid/);
  assert.equal((await ada.logIn()).status, 422);

  assert.match((await ada.submit(link, form)).text, /Hello, Ada Lovelace/);
  assert.equal((await ada.logIn()).path, "/");
  assert.equal((await alan.logIn()).status, 422);
});

Deno.test("a sign-up with a known address looks the same, and changes nothing", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();

  const eve = new Visitor(board, "Eve");
  const known = await eve.submit("/signup", { email: ada.email });
  assert.equal(known.text, (await eve.submit("/signup", { email: eve.email })).text);

  const link = await ada.receiveLink("Verify your address");
  const form = { name: "Other", password: "another password" };
  assert.match((await ada.submit(link, form)).text, /User already exists\.</);
  assert.equal((await ada.logIn(form.password)).status, 422);
  assert.match((await ada.logIn()).text, /Hello, Ada/);
});

Deno.test("a user who has signed up by mail can also log in through the provider", async () => {
  const claims = { sub: crypto.randomUUID(), email: "", email_verified: true };
  await using provider = await startProvider(claims);
  await using board = await startBoard(provider.variables);
  const ada = await new Visitor(board, "Ada").signUp();
  claims.email = ada.email;

  ada.cookies.clear();
  assert.match((await ada.submit("/login", {}, "/oidc")).text, /Hello, Ada/);
});

Deno.test("a refused form is shown again, without its password", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");

  const page = await ada.submit(await ada.requestSignUp(), { name: "Ada", password: "tiny!" });
  assert.equal(page.status, 422);
  assert.match(page.text, /Password too short/);
  assert.match(page.text, /value="Ada"/);
  assert.doesNotMatch(page.text, /tiny!/);
});

Deno.test("a stranger's sign-up leaves nothing in the account of an address's owner", async () => {
  const claims = { sub: crypto.randomUUID(), name: "Grace", email: "", email_verified: true };
  await using provider = await startProvider(claims);
  await using board = await startBoard(provider.variables);
  const grace = new Visitor(board, "Grace");
  const eve = new Visitor(board, "Eve");
  claims.email = grace.email;
  const form = { name: "Eve", email: grace.email, password: "eve's password" };

  await eve.submit("/signup", form);
  await grace.send(await grace.receiveLink("Verify your address"));
  const home = await grace.submit("/login", {}, "/oidc");
  assert.match((await eve.submit("/login", form)).text, /Invalid email or password/);
  assert.match(home.text, /Hello, Grace/);
});

Deno.test("each sign-up mails a link, and whoever opens it chooses the password", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");
  const eve = new Visitor(board, "Eve");
  const form = { name: "Eve", email: ada.email, password: "eve's password" };
  await eve.submit("/signup", form);
  await ada.submit("/signup", { ...form, name: "Ada", password: PASSWORD });
  const link = await ada.receiveLink("Verify your address");
  assert.equal((await inbox.messages({ to: ada.email })).length, 2);

  assert.match((await ada.submit(link, { name: "Ada", password: PASSWORD })).text, /Hello, Ada/);
  assert.match((await eve.submit("/login", form)).text, /Invalid email or password/);
});

Deno.test("a login returns to the page that led to it, but never to another origin", async () => {
  const email = `${crypto.randomUUID()}@example.com`;
  await using provider = await startProvider({ sub: email, email, email_verified: true });
  await using board = await startBoard(provider.variables);
  const ada = await new Visitor(board, "Ada").signUp();
  const login = { email: ada.email, password: PASSWORD };
  const otherHost = new URL(provider.variables.OIDC_ISSUER).host;
  const cases = [
    { start: "/join?id=1&x=a%2Fb", end: "/join?id=1&x=a%2Fb" },
    { start: `/login?callbackURL=http://${otherHost}/jwks`, end: "/" },
    { start: `/login?callbackURL=//${otherHost}/jwks`, end: "/" },
    { start: `/login?callbackURL=/%5C${otherHost}/jwks`, end: "/" },
  ];

  for (const { start, end } of cases) {
    for (const action of ["/login", "/oidc"]) {
      ada.cookies.clear();
      const page = await ada.submit(start, action === "/login" ? login : {}, action);
      assert.deepEqual([page.status, page.path + page.query], [200, end], `${action} ${start}`);
    }
  }
});

Deno.test("a sign-up returns to the page that led to it", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");
  const form = { name: "Ada", email: ada.email, password: PASSWORD };

  await ada.submit(await ada.findLink("/join?id=1", "Sign up"), form);
  const page = await ada.submit(await ada.receiveLink("Verify your address"), form);
  assert.equal(page.path + page.query, "/join?id=1");
});

Deno.test("a client that does not accept HTML gets neither a page nor a redirect", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const cookie = [...ada.cookies.values()].join("; ");
  const cases = [
    { path: "/profile", cookie: "", status: 401 },
    { path: "/api/unknown", cookie: "", status: 401 },
    { path: "/api/unknown", cookie, status: 404 },
    { path: "/boards/unknown", cookie, status: 404 },
  ];

  for (const { path, cookie, status } of cases) {
    const response = await fetch(board.url + path, { headers: { cookie }, redirect: "manual" });
    assert.doesNotMatch(await response.text(), /<html/, path);
    assert.equal(response.status, status, path);
  }
  assert.match((await ada.send("/unknown")).text, /This page does not exist/);
});

Deno.test("the server refuses a name that is blank or too long", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const alan = new Visitor(board, "Alan");
  const link = await alan.requestSignUp();

  for (const name of [" ", "x".repeat(101)]) {
    assert.match((await ada.submit("/new", { name })).text, /A name has 1 to 100 characters/);
    assert.match(
      (await alan.submit(link, { name, password: PASSWORD })).text,
      /A name has 1 to 100/,
    );
  }
});

Deno.test("Better Auth reads an integer() column as a number", async () => {
  await using board = await startBoard();
  const { database } = createAuth(board.pool, board.url, () => Promise.resolve()).options;

  // The second checkout reuses the connection.
  for (let checkout = 0; checkout < 2; checkout++) {
    const client = await database.connect();
    const { rows } = await client.query("SELECT 7::bigint AS hour").finally(() => client.release());
    assert.deepEqual(rows, [{ hour: 7 }]);
  }
});

Deno.test("a link resets a password once, and ends the logins", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();

  const phone = new Visitor(board, "Ada");
  await phone.submit("/forgot", { email: ada.email });
  const link = await ada.receiveLink("Reset your password");
  assert.match((await phone.submit(link, { newPassword: "a new password" })).text, /is changed/);
  assert.match((await phone.submit(link, { newPassword: "a third one" })).text, /Invalid token/);

  assert.equal((await ada.send("/")).path, "/login");
  assert.equal((await ada.logIn()).status, 422);
  assert.equal((await ada.logIn("a new password")).path, "/");
});

Deno.test("a logout makes the cookie useless", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const cookies = new Map(ada.cookies);

  await ada.send("/logout", {});
  ada.cookies = cookies;
  assert.equal((await ada.send("/")).path, "/login");
});

Deno.test("a user logs in through a provider only if it has verified the address", async () => {
  const email = `${crypto.randomUUID()}@example.com`;
  const claims = { sub: email, email, email_verified: false };
  await using provider = await startProvider(claims);
  await using board = await startBoard(provider.variables);
  const grace = new Visitor(board, "Grace");
  const form = { provider: "oidc", callbackURL: "/" };

  assert.match((await grace.send("/oidc", form)).text, /That did not work/);
  assert.equal((await grace.send("/")).path, "/login");

  claims.email_verified = true;
  assert.ok((await grace.send("/oidc", form)).text.includes(`Hello, ${email}`));
});

Deno.test("an invitation admits only the user to whom it was mailed", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();
  const alan = await new Visitor(board, "Alan").signUp();
  const eve = await new Visitor(board, "Eve").signUp();
  const { id, path } = await ada.createOrganization("Engines");
  const invite = `/invite?organizationId=${id}`;

  await ada.submit(invite, { email: alan.email });
  const link = await alan.receiveLink("Join Engines");
  assert.match((await eve.submit(link)).text, /not the recipient/);
  assert.equal((await eve.submit(invite, { email: eve.email })).status, 422);
  assert.equal((await eve.send(path)).status, 404);

  assert.equal((await alan.send(path)).status, 404);
  await alan.submit(link);
  assert.equal((await alan.send(path)).status, 200);
  assert.match((await alan.submit(invite, { email: eve.email })).text, /not allowed to invite/);
});

Deno.test("logins are limited, and refused from other sites", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");
  const form = { email: "not an address", password: PASSWORD };
  assert.equal((await ada.send("/login", form, "https://other.example")).status, 403);

  for (let attempt = 0; attempt < 20; attempt++) {
    assert.equal((await ada.send("/login", form)).status, 422);
  }
  const refused = await ada.send("/login", form);
  assert.equal(refused.status, 429);
  assert.ok(refused.headers.has("retry-after"));

  const direct = await ada.send("/api/auth/sign-in/email", form);
  assert.ok(direct.status === 405 || direct.path === "/login");
});

Deno.test("the board does not start with a short AUTH_SECRET", async () => {
  const start = async () =>
    await (await startBoard({ AUTH_SECRET: "x".repeat(31) })).disposeAsync();
  await assert.rejects(start, /AUTH_SECRET needs at least 32 characters/);
});

Deno.test("the board does not start without its URL or a secret", async () => {
  const cases: Record<string, string>[] = [
    { APP_URL: "" },
    { AUTH_SECRET: "" },
    { AWS_SECRET_ACCESS_KEY: "" },
    { WEBHOOK_SECRET: "", WEBHOOK_URL: "http://127.0.0.1/" },
    { OIDC_CLIENT_SECRET: "", OIDC_CLIENT_ID: "board", OIDC_ISSUER: "http://127.0.0.1/" },
  ];
  for (const variables of cases) {
    const [name] = Object.keys(variables);
    await assert.rejects(startBoard(variables), new RegExp(`set the variable ${name}`));
  }
});
