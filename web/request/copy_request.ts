/** Makes a request of the platform that is like another, and takes its body. */
export function copyRequest(
  request: Request,
  url: string,
  headers: Headers = request.headers,
  // A request that keeps its body can be cloned after reading.
  body: BodyInit | null = (request.bodyUsed ? request.clone() : request).body,
): Request {
  const { method, signal } = request;
  const hasBody = method !== "GET" && method !== "HEAD";
  // What Cloudflare knows of the client.
  const cf = Reflect.get(request, "cf");
  return new Request(
    url,
    { method, headers, signal, cf, body: hasBody ? body : null, duplex: "half" } as RequestInit,
  );
}
