// Needs Deno: it replaces `Deno.connect()`.
/** A client whose write fails still reads the answers that are on their way. */
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { cluster, postgresTest } from "../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";

/** Takes over the connections that are opened while it exists. */
class Fault implements Disposable {
  readonly #connect = Deno.connect;
  readonly #answered = Promise.withResolvers<void>();
  readonly #failed = Promise.withResolvers<void>();
  #holdsAnswers = false;
  #failsWrites = false;

  constructor() {
    const connect = async (options: Deno.ConnectOptions) =>
      this.#wrap(await this.#connect(options));
    Object.assign(Deno, { connect });
  }

  #wrap(connection: Deno.Conn): Deno.Conn {
    const read = connection.read.bind(connection);
    const write = connection.write.bind(connection);
    return Object.assign(connection, {
      read: async (buffer: Uint8Array) => {
        if (this.#failsWrites) return null;
        const count = await read(buffer);
        if (!this.#holdsAnswers) return count;

        this.#answered.resolve();
        await this.#failed.promise;
        return count;
      },
      write: (bytes: Uint8Array) => {
        if (!this.#failsWrites) return write(bytes);
        setTimeout(this.#failed.resolve);
        return Promise.reject(new Deno.errors.BrokenPipe("Broken pipe"));
      },
    });
  }

  /** Returns the answer to a request, which is read only after a second request has failed to leave. */
  async around<Answer>(ask: () => PromiseLike<Answer>): Promise<Answer> {
    this.#holdsAnswers = true;
    const first = Promise.resolve(ask());
    await this.#answered.promise;

    this.#failsWrites = true;
    const [answer] = await Promise.all([first, assertRejects(async () => await ask())]);
    return answer;
  }

  [Symbol.dispose](): void {
    Object.assign(Deno, { connect: this.#connect });
  }
}

ifAllowed.test("`RedisClient` reads to the end after a failed write", async () => {
  await using server = await RedisServer.start({ port: 0 });
  const fault = new Fault();
  await using redis = await RedisClient.connect(server.url).finally(() => fault[Symbol.dispose]());
  assertEquals(await fault.around(() => redis.incr("visits")), 1);
});

postgresTest("`PostgresConnection` reads to the end after a failed write", async () => {
  const { port, user, password } = cluster;
  using fault = new Fault();
  await using connection = await PostgresConnection.connect({
    port,
    user,
    password,
    database: "postgres",
    sslMode: "disable",
  });
  const ask = () => connection.query("SELECT 1 AS one");
  await ask();
  assertEquals((await fault.around(ask)).rows, [{ one: 1 }]);
});
