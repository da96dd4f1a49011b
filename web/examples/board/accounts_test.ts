import assert from "node:assert/strict";
import { inbox, PASSWORD, startBoard, startProvider, Visitor } from "./_test_board.ts";

Deno.test("a new user can log in only after opening the link that a job has mailed", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");
  await ada.submit("/signup", { name: "Ada Lovelace", email: ada.email, password: PASSWORD });
  assert.deepEqual(await inbox.messages({ to: ada.email }), []);

  const link = await ada.receiveLink("Verify your address");
  assert.match((await ada.logIn()).text, /Email not verified/);
  assert.equal((await ada.send("/")).path, "/login");

  assert.match((await ada.send(link.replace("token=", "token=x"))).text, /That did not work/);
  assert.match((await ada.send(link)).text, /Your address is verified/);
  assert.match((await ada.logIn()).text, /Hello, Ada Lovelace/);
});

Deno.test("a second sign-up with an address changes nothing", async () => {
  await using board = await startBoard();
  const ada = await new Visitor(board, "Ada").signUp();

  const other = new Visitor(board, "Eve");
  const form = { name: "Eve", email: ada.email, password: "another password" };
  await other.submit("/signup", form);
  assert.match((await other.submit("/login", form)).text, /Invalid email or password/);
  assert.match((await ada.logIn()).text, /Hello, Ada/);
});

Deno.test("a refused form is shown again, without its password", async () => {
  await using board = await startBoard();
  const ada = new Visitor(board, "Ada");

  const page = await ada.submit("/signup", { name: "Ada", email: ada.email, password: "tiny" });
  assert.equal(page.status, 422);
  assert.match(page.text, /Password too short/);
  assert.ok(page.text.includes(`value="${ada.email}"`));
  assert.doesNotMatch(page.text, /tiny/);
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

Deno.test("the board does not start with an empty secret", async () => {
  const cases: Record<string, string>[] = [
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
