/** A socket that is never empty, as it is for a client that is slower than its server. */

/** No client parses this much between two turns of the event loop. */
const MAX_BYTES = 64 * 2 ** 20;

/**
 * Connects a client through `Deno.connect()`, and has it make one request. After the response, every
 * read gives copies of `message` at once, until a timer has fired.
 *
 * @returns Whether the client let that timer fire.
 */
export async function runsTimersInFlood<Client extends AsyncDisposable>(
  connect: () => Promise<Client>,
  request: (client: Client) => Promise<unknown>,
  message: Uint8Array,
): Promise<boolean> {
  const realConnect = Deno.connect;
  const flood = Promise.withResolvers<boolean>();
  let isArmed = false;

  function floodAfterResponse(conn: Deno.Conn): Deno.Conn {
    const realRead = conn.read.bind(conn);
    let isFlooding = false;
    let hasFired = false;
    let sentBytes = 0;

    async function read(target: Uint8Array): Promise<number | null> {
      if (isFlooding && !hasFired && sentBytes < MAX_BYTES) {
        const wholeBytes = target.length - target.length % message.length;
        for (let at = 0; at < wholeBytes; at++) target[at] = message[sentBytes++ % message.length]!;
        return wholeBytes;
      }
      if (isFlooding) flood.resolve(hasFired);

      const count = await realRead(target);
      isFlooding = isArmed;
      isArmed = false;
      if (isFlooding) setTimeout(() => hasFired = true);
      return count;
    }
    return Object.assign(conn, { read });
  }

  Object.assign(Deno, {
    connect: (options: Deno.ConnectOptions) => realConnect(options).then(floodAfterResponse),
  });
  await using client = await connect().finally(() => Object.assign(Deno, { connect: realConnect }));
  isArmed = true;
  await request(client);
  return await flood.promise;
}
