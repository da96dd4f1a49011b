/** Templates, tokens, events, WebSockets and the HTTP client, each beside its usual alternative. */
import "../_optional_variables.ts";
import { App, connectWebSocket, HttpClient, serve, TemplateSet, verifyJwt } from "../../web/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const { Hono } = await peer("hono@4.13.19");
const { streamSSE } = await peer("hono@4.13.19/streaming");
const honoJwt = await peer("hono@4.13.19/jwt");
const { Eta } = await peer("eta@3.5.0");

const templates = new TemplateSet();
templates.add(
  "list",
  '{{range .list}}<li class="{{.status}}">{{.id}}: {{.customer.name}}, {{.placed}}</li>{{end}}',
);
const eta = new Eta();
const etaList = eta.compile(
  '<% for (const o of it.list) { %><li class="<%= o.status %>"><%= o.id %>: ' +
    "<%= o.customer.name %>, <%= o.placed %></li><% } %>",
);
for (const count of [3, 200]) {
  const data = { list: orders(count) };
  await addRow(`web: a template of ${count} rows`, {
    groundwork: () => templates.render("list", data),
    eta: () => eta.render(etaList, data),
  });
}

const secret = crypto.randomUUID();
const token = await honoJwt.sign({ sub: "ada", exp: 4_000_000_000 }, secret, "HS256");
await addRow("web: verify a JWT", {
  groundwork: async () => await verifyJwt(token, { key: secret, algorithm: "HS256" }),
  hono: async () => await honoJwt.verify(token, secret, "HS256"),
});

interface EventStream {
  writeSSE(event: object): Promise<void>;
}

for (const count of [3, 200]) {
  const events = orders(count).map((order) => ({ event: "order", data: JSON.stringify(order) }));
  const ours = new App().get("/", (c) =>
    c.sse(async (stream) => {
      for (const event of events) await stream.send(event);
    }));
  const theirs = new Hono().get("/", (c: unknown) =>
    streamSSE(c, async (stream: EventStream) => {
      for (const event of events) await stream.writeSSE(event);
    }));
  await addRow(`web: ${count} server-sent events`, {
    groundwork: async () => await (await ours.request("/")).text(),
    hono: async () => await (await theirs.request("/")).text(),
  });
}

const LOCAL = { port: 0, hostname: "127.0.0.1", onListen() {} };
const TEXTS = ["a".repeat(100), "a".repeat(200_000)];
const server = Deno.serve(LOCAL, (request) => {
  if (!request.url.endsWith("/echo")) return new Response(TEXTS[Number(request.url.at(-1))]);

  const { socket, response } = Deno.upgradeWebSocket(request);
  socket.onmessage = ({ data }) => socket.send(data);
  return response;
});
const origin = `http://127.0.0.1:${server.addr.port}`;

const echo = new App().ws("/echo", async (socket) => {
  for await (const message of socket) socket.send(message);
});
const ourSocket = await connectWebSocket(`${serve(LOCAL, echo).url}/echo`);
const theirSocket = new WebSocket(`${origin}/echo`);
await new Promise((resolve) => theirSocket.onopen = resolve);

const client = new HttpClient();
for (const [index, text] of TEXTS.entries()) {
  await addRow(`web: GET ${text.length} bytes`, {
    groundwork: async () => await (await client.request(`${origin}/${index}`)).text(),
    fetch: async () => await (await fetch(`${origin}/${index}`)).text(),
  });
  await addRow(`web: echo ${text.length} bytes over a WebSocket`, {
    async groundwork() {
      ourSocket.send(text);
      return await ourSocket.receive();
    },
    async deno() {
      theirSocket.send(text);
      return await new Promise((resolve) => theirSocket.onmessage = ({ data }) => resolve(data));
    },
  });
}
