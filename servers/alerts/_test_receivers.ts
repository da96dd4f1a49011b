// @ts-nocheck: tests need no type annotations
/** A mail server and a webhook that keep what they get. */
import { Buffer } from "node:buffer";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import * as tls from "node:tls";
import { serve } from "../../web/server/mod.ts";

const fromBase64 = (text) => Buffer.from(text, "base64").toString();

/** The headers of a mail, and its bodies by content type. */
function parseMail(text) {
  const [head] = text.split("\n\n");
  const headers = head.replace(/\n /g, "").split("\n").map((line) => {
    const [, name, value] = /^(.*?): (.*)$/.exec(line);
    return [name, value.replace(/=\?utf-8\?b\?(.*?)\?=/g, (_, part) => fromBase64(part))];
  });
  const bodies = [...text.matchAll(/Content-Type: (text\/\w+).*\n.*\n\n([^-]*)/g)]
    .map(([, type, body]) => [type, fromBase64(body)]);
  return Object.fromEntries([...headers, ...bodies]);
}

/** With a `certificate`, it offers STARTTLS, or is `implicit`. `replies` overrides those to commands. */
export async function mailServer({ certificate, implicit = false, auth = "PLAIN LOGIN" } = {}) {
  const mock = { mails: [], commands: [], replies: {} }, sockets = new Set();
  const secured = certificate && tls.createServer(certificate, (socket) => talk(socket, implicit));
  function talk(socket, greets) {
    const lines = createInterface({ input: socket, crlfDelay: Infinity }).on("error", () => {});
    const say = (reply) => socket.write(`${reply}\r\n`);
    let data, prompts = 0;
    if (greets) say("220 ready");
    lines.on("line", (line) => {
      if (data && line !== ".") return data.push(line);
      if (data) mock.mails.push(parseMail(data.join("\n")));
      else mock.commands.push(`${socket.encrypted ? "tls " : ""}${line}`);
      const [word] = line.split(" ");
      data = word === "DATA" ? [] : undefined;
      if (line === "AUTH LOGIN") prompts = 2;
      if (mock.replies[word]) say(mock.replies[word]);
      else if (prompts-- > 0) say("334 more");
      else if (word === "EHLO") say(`250-mock\r\n250-AUTH ${auth}\r\n250 STARTTLS`);
      else if (word !== "STARTTLS") say(data ? "354 go on" : "250 ok");
      else if (!secured) say("502 not here");
      else {
        lines.close();
        socket.write("220 go on\r\n", () => secured.emit("connection", socket));
      }
    });
  }
  secured?.on("tlsClientError", () => {});
  const server = createServer((socket) => {
    sockets.add(socket.on("error", () => {}));
    if (implicit) secured.emit("connection", socket);
    else talk(socket, true);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return Object.assign(mock, {
    address: `127.0.0.1:${server.address().port}`,
    [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      return new Promise((resolve) => server.close(resolve));
    },
  });
}

/** `statusOf` can be replaced. Only bodies that it accepts are kept, with their paths. */
export function webhookServer() {
  const mock = { bodies: [], attempts: 0, statusOf: () => 200 };
  const server = serve({ port: 0, hostname: "127.0.0.1" }, async (request) => {
    const body = await request.json(), path = new URL(request.url).pathname;
    mock.attempts++;
    const status = await mock.statusOf(path, body, request);
    if (status === 200) mock.bodies.push({ path, body });
    return new Response("ok", { status });
  });
  return Object.assign(mock, {
    url: `http://127.0.0.1:${server.port}`,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  });
}
