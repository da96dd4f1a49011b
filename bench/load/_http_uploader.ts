/** The client of `web_http_upload.ts`, in a process of its own: sends a form of 1 GB to a port. */

const FILE_BYTES = 1_073_741_824;
const CHUNK_BYTES = 65_536;
const BOUNDARY = "upload";

const encoder = new TextEncoder();
const head = encoder.encode(
  `--${BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n`,
);
const tail = encoder.encode(`\r\n--${BOUNDARY}--\r\n`);

async function upload(port: number): Promise<void> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port });
  const write = async (bytes: Uint8Array) => {
    for (let sent = 0; sent < bytes.length;) sent += await conn.write(bytes.subarray(sent));
  };
  const length = head.length + FILE_BYTES + tail.length;
  await write(encoder.encode(
    `POST / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\nContent-Length: ${length}\r\n` +
      `Content-Type: multipart/form-data; boundary=${BOUNDARY}\r\n\r\n`,
  ));
  await write(head);
  const chunk = new Uint8Array(CHUNK_BYTES);
  for (let sent = 0; sent < FILE_BYTES; sent += chunk.length) await write(chunk);
  await write(tail);
  const answer = await new Response(conn.readable).text();
  if (!answer.endsWith(String(FILE_BYTES))) throw new Error(`The upload failed: ${answer}`);
}

console.log("ready");
await upload(Number(Deno.args[0]));
