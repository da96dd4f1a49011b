/** Other implementations at the far end, with compression. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { once } from "node:events";
import { assertEquals } from "@std/assert";
// deno-lint-ignore no-import-prefix
import { WebSocket, WebSocketServer } from "npm:ws@8.18.3";
import { App } from "../app.ts";
import { serve } from "../server/http1.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { connectWebSocket } from "./websocket.ts";

const TEXT = Array.from({ length: 3_000 }, (_, index) => `ä${index % 700}`).join();
const PARAMETERS = [
  {},
  { serverNoContextTakeover: true, clientNoContextTakeover: true },
  { serverMaxWindowBits: 9, clientMaxWindowBits: 10 },
];
const app = new App().get("/", (c) => c.html("<title>echo</title>"))
  .ws("/echo", (socket) => socket.onMessage((text) => socket.send(text)), { compression: true });

Deno.test("ws is a client of `app.ws()`", async () => {
  await using server = serve({ port: 0 }, app);
  for (const perMessageDeflate of PARAMETERS) {
    const client = new WebSocket(`${server.url}/echo`, { perMessageDeflate });
    await once(client, "open");
    assertEquals(client.extensions, "permessage-deflate");
    for (let count = 0; count < 3; count++) {
      client.send(TEXT, { fin: false });
      client.send(TEXT);
      assertEquals(String((await once(client, "message"))[0]), TEXT + TEXT);
    }
    client.close(3000);
    assertEquals((await once(client, "close"))[0], 3000);
  }
});

Deno.test("ws is a server for `connectWebSocket()`", async () => {
  for (const perMessageDeflate of PARAMETERS) {
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0, perMessageDeflate });
    server.on(
      "connection",
      (peer: WebSocket) => peer.on("message", (data: unknown) => peer.send(String(data))),
    );
    await once(server, "listening");
    const socket = await connectWebSocket(`ws://127.0.0.1:${server.address().port}`);
    assertEquals(socket.extensions.split(";")[0], "permessage-deflate");
    for (let count = 0; count < 3; count++) {
      socket.send(TEXT);
      assertEquals(await socket.receive(), TEXT);
    }
    assertEquals((await socket.close()).wasClean, true);
    await new Promise((resolve) => server.close(resolve));
  }
});

const browser = findChromium();

Deno.test(
  "Chromium is a client of `app.ws()` (needs Chromium) (e2e)",
  { ignore: !browser },
  async () => {
    await using server = serve({ port: 0 }, app);
    await using chromium = await Chromium.launch(browser!);
    const page = await chromium.open(server.url, 1_024, 768);
    await page.waitForValue("document.title", "echo");
    const seen = await page.evaluate(`new Promise((resolve) => {
    const socket = new WebSocket("ws://" + location.host + "/echo"), texts = [];
    socket.onopen = () => socket.send("${TEXT}");
    socket.onmessage = ({ data }) => texts.push(data) < 2 ? socket.send(data) : socket.close();
    socket.onclose = ({ wasClean }) => resolve([socket.extensions.split(";")[0], wasClean, ...texts]);
  })`);
    assertEquals(seen, ["permessage-deflate", true, TEXT, TEXT]);
  },
);
