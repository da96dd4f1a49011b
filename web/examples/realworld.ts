/**
 * The back end of RealWorld's blogging site (https://github.com/gothinkster/realworld), on SQLite or
 * PostgreSQL. The API is below `/api`; `/docs` and `/openapi.json` describe it.
 *
 * Usage: `deno task script web/examples/realworld.ts [DATABASE_URL] [PORT]`. Logins outlast a restart
 * if `JWT_SECRET` is set.
 *
 * @module
 */
import { LruCache } from "../../cache/mod.ts";
import * as orm from "../../orm/mod.ts";
import { pushSchema } from "../../orm/migrations.ts";
import { and, desc, eq, integer, many, one, table, text, timestamp } from "../../orm/mod.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import * as web from "../mod.ts";
import { App, HttpError, type Middleware, validate } from "../mod.ts";
import { openApi, openApiPage } from "../openapi.ts";
import { hashPassword, verifyPassword } from "../password.ts";

const reference = (key: orm.Column) =>
  integer().notNull().references(() => key, { onDelete: "cascade" });
const times = {
  createdAt: timestamp().notNull().defaultWith(() => new Date()),
  updatedAt: timestamp().notNull().onUpdateWith(() => new Date()),
};
const users = table("users", {
  id: integer().primaryKey(),
  username: text().notNull().unique(),
  email: text().notNull().unique(),
  passwordHash: text().notNull(),
  bio: text(),
  image: text(),
});
const follows = table("follows", {
  userId: reference(users.id),
  followerId: reference(users.id),
}, (t) => ({ primaryKey: [t.userId, t.followerId] }));
const articles = table("articles", {
  id: integer().primaryKey(),
  authorId: reference(users.id),
  slug: text().notNull().unique(),
  title: text().notNull(),
  description: text().notNull(),
  body: text().notNull(),
  ...times,
}, (t) => ({ indexes: [{ columns: [t.authorId] }] }));
const tags = table("tags", {
  articleId: reference(articles.id),
  name: text().notNull(),
}, (t) => ({ primaryKey: [t.articleId, t.name] }));
const favorites = table("favorites", {
  articleId: reference(articles.id),
  userId: reference(users.id),
}, (t) => ({ primaryKey: [t.articleId, t.userId] }));
const comments = table("comments", {
  id: integer().primaryKey(),
  articleId: reference(articles.id),
  authorId: reference(users.id),
  body: text().notNull(),
  ...times,
}, (t) => ({ indexes: [{ columns: [t.articleId] }] }));

const tables = { users, follows, articles, tags, favorites, comments };
const schema = new orm.Schema(tables, {
  users: { followers: many("follows", { from: "id", to: "userId" }) },
  articles: {
    author: one("users", { from: "authorId", to: "id", required: true }),
    tags: many("tags", { from: "id", to: "articleId" }),
    favorites: many("favorites", { from: "id", to: "articleId" }),
    follows: many("follows", { from: "authorId", to: "userId" }),
  },
  comments: { author: one("users", { from: "authorId", to: "id", required: true }) },
  favorites: { user: one("users", { from: "userId", to: "id" }) },
});

// The JSON Schemas check the requests, type the handlers and make the OpenAPI document.
const STRING = { type: "string" } as const;
const NULLABLE = { type: ["string", "null"] } as const;
const INTEGER = { type: "integer" } as const;
const BOOLEAN = { type: "boolean" } as const;
const MOMENT = { type: "string", format: "date-time" } as const;
const LINE = { type: "string", minLength: 1, maxLength: 200 } as const;
const PROSE = { type: "string", minLength: 1, maxLength: 100_000 } as const;

/** An object that needs all of these members. */
function all<const Members extends object>(properties: Members) {
  const required = Object.keys(properties) as (keyof Members)[];
  return { type: "object", properties, required } as const;
}
/** An object that has some of these members, and no others. */
function some<const Members extends object>(properties: Members) {
  return { type: "object", properties, additionalProperties: false } as const;
}
const listOf = <const Item>(items: Item) => ({ type: "array", items }) as const;
const body = <const Members extends object>(members: Members) => JsonSchema.strict(all(members));

const CREDENTIALS = { email: { ...LINE, pattern: "^[^@ ]+@[^@ ]+$" }, password: LINE };
const ACCOUNT = { ...CREDENTIALS, username: { ...LINE, pattern: "^[\\w -]+$" } };
const DRAFT = { title: LINE, description: PROSE, body: PROSE };
const TAG_LIST = { ...listOf(LINE), maxItems: 20, uniqueItems: true };
const PAGE = {
  limit: { ...INTEGER, minimum: 1, maximum: 100 },
  offset: { ...INTEGER, minimum: 0 },
};
const PERSON = { username: STRING, bio: NULLABLE, image: NULLABLE };
const PROFILE = all({ ...PERSON, following: BOOLEAN });
const WRITTEN = { createdAt: MOMENT, updatedAt: MOMENT, author: PROFILE };
const PREVIEW = {
  slug: STRING,
  title: STRING,
  description: STRING,
  tagList: listOf(STRING),
  favorited: BOOLEAN,
  favoritesCount: INTEGER,
  ...WRITTEN,
};
const COMMENT = all({ id: INTEGER, body: STRING, ...WRITTEN });
const USER = body({ user: all({ ...PERSON, email: STRING, token: STRING }) });
const ARTICLE = body({ article: all({ ...PREVIEW, body: STRING }) });
const ARTICLES = body({ articles: listOf(all(PREVIEW)), articlesCount: INTEGER });
const ERRORS = body({ errors: all({ body: listOf(STRING) }) });

/** The id of the user who is logged in, or {@linkcode GUEST}. */
interface Variables {
  me: number;
}
const GUEST = 0;
const LOGIN_SECONDS = 7 * 24 * 3_600;

const loggedIn: Middleware<Variables> = (c, next) => {
  if (c.get("me") === GUEST) throw new HttpError(401, "Log in first");
  return next();
};

function found<Row>(row: Row | undefined, what: string): Row {
  if (row === undefined) throw new HttpError(404, `There is no such ${what}`);
  return row;
}

function checkAuthor(row: { authorId: number }, me: number): void {
  if (row.authorId !== me) throw new HttpError(403, "Only the author may do that");
}

function slugOf(title: string): string {
  const words = title.toLowerCase().match(/[\p{L}\d]+/gu) ?? [];
  return [...words, crypto.randomUUID().slice(0, 8)].join("-");
}

/** Reads a user with what {@linkcode profileOf} needs. */
const seenBy = (me: number) => ({ count: { followers: eq(follows.followerId, me) } });

function profileOf(user: orm.InferSelect<typeof users> & { _count: { followers: number } }) {
  const { username, bio, image } = user;
  return { username, bio, image, following: user._count.followers > 0 };
}

function accountRoutes(db: orm.Database, sign: (id: number) => Promise<string>) {
  const account = async (condition: orm.Sql) => {
    const row = await db.select().from(users).where(condition).first();
    const { id, email, username, bio, image } = found(row, "user");
    return { user: { email, username, bio, image, token: await sign(id) } };
  };
  const register = validate({
    summary: "Registers a user",
    json: body({ user: all(ACCOUNT) }),
    responses: { 201: USER },
  }, async (c, { json: { user: { username, email, password } } }) => {
    await db.insert(users).values({ username, email, passwordHash: await hashPassword(password) })
      .run();
    return c.json(await account(eq(users.email, email)), 201);
  });
  const logIn = validate({
    summary: "Logs in",
    json: body({ user: all(CREDENTIALS) }),
    responses: { 200: USER, 401: ERRORS },
  }, async (c, { json: { user: { email, password } } }) => {
    const user = await db.select().from(users).where(eq(users.email, email)).first();
    if (!await verifyPassword(password, user?.passwordHash)) {
      return c.json({ errors: { body: ["The email or the password is wrong"] } }, 401);
    }
    return c.json(await account(eq(users.email, email)));
  });
  const show = validate(
    { summary: "Shows the user's account", responses: { 200: USER } },
    async (c) => c.json(await account(eq(users.id, c.get("me")))),
  );
  const change = validate({
    summary: "Changes the user's account",
    json: body({ user: { ...some({ ...PERSON, ...ACCOUNT }), minProperties: 1 } }),
    responses: { 200: USER },
  }, async (c, { json: { user: { password, ...changes } } }) => {
    const passwordHash = password === undefined ? undefined : await hashPassword(password);
    await db.update(users).set({ ...changes, passwordHash }).where(eq(users.id, c.get("me"))).run();
    return c.json(await account(eq(users.id, c.get("me"))));
  });
  return new App<Variables>()
    .post("/users", register)
    .post("/users/login", logIn)
    .get("/user", loggedIn, show)
    .put("/user", loggedIn, change);
}

function profileRoutes(db: orm.Database) {
  const responses = { 200: body({ profile: PROFILE }) };
  /** A handler that acts on the user in the path, and then shows their profile. */
  const handler = (summary: string, act?: (userId: number, me: number) => PromiseLike<unknown>) =>
    validate({ summary, responses }, async (c) => {
      const options = { where: eq(users.username, c.param("username")), ...seenBy(c.get("me")) };
      const read = async () => found(await schema.first(db, "users", options), "user");
      if (act !== undefined) await act((await read()).id, c.get("me"));
      return c.json({ profile: profileOf(await read()) });
    });
  const follow = (userId: number, followerId: number) =>
    db.insert(follows).values({ userId, followerId }).onConflict({}).run();
  const unfollow = (userId: number, me: number) =>
    db.delete(follows).where(and(eq(follows.userId, userId), eq(follows.followerId, me))).run();
  return new App<Variables, "/:username">()
    .get("/", handler("Shows a profile"))
    .post("/follow", loggedIn, handler("Follows a user", follow))
    .delete("/follow", loggedIn, handler("Stops following a user", unfollow));
}

async function findArticle(db: orm.Database, slug: string) {
  return found(await db.select().from(articles).where(eq(articles.slug, slug)).first(), "article");
}

async function readArticles(db: orm.Database, me: number, where: orm.Sql, limit = 20, offset = 0) {
  const rows = await schema.find(db, "articles", {
    where,
    orderBy: [desc(articles.id)],
    limit,
    offset,
    with: {
      author: seenBy(me),
      tags: { orderBy: [tags.name] },
      favorites: { where: eq(favorites.userId, me) },
    },
    count: { favorites: true },
  });
  return rows.map(({ id: _id, authorId: _authorId, author, tags, favorites, _count, ...row }) => ({
    ...row,
    tagList: tags.map(({ name }) => name),
    favorited: favorites.length > 0,
    favoritesCount: _count.favorites,
    author: profileOf(author),
  }));
}

function listRoutes(db: orm.Database, popularTags: LruCache<string, string[]>) {
  const page = async (me: number, where: orm.Sql, query: { limit?: number; offset?: number }) => {
    const rows = await readArticles(db, me, where, query.limit, query.offset);
    const articlesCount = await db.select().from(articles).where(where).count();
    return { articles: rows.map(({ body: _, ...preview }) => preview), articlesCount };
  };
  const search = validate({
    summary: "Lists articles, the newest first",
    query: JsonSchema.strict(some({ tag: LINE, author: LINE, favorited: LINE, ...PAGE })),
    responses: { 200: ARTICLES },
  }, async (c, { query }) => {
    const { tag, author, favorited } = query;
    const isFan = (name: string) => schema.some("favorites", "user", eq(users.username, name));
    const where = and(
      tag ? schema.some("articles", "tags", eq(tags.name, tag)) : undefined,
      author ? schema.some("articles", "author", eq(users.username, author)) : undefined,
      favorited ? schema.some("articles", "favorites", isFan(favorited)) : undefined,
    );
    return c.json(await page(c.get("me"), where, query));
  });
  const feed = validate({
    summary: "Lists the articles of followed users",
    query: JsonSchema.strict(some(PAGE)),
    responses: { 200: ARTICLES },
  }, async (c, { query }) => {
    const where = schema.some("articles", "follows", eq(follows.followerId, c.get("me")));
    return c.json(await page(c.get("me"), where, query));
  });
  const countTags = async () => {
    const rows = await db.select({ name: tags.name }).from(tags).groupBy(tags.name)
      .orderBy(desc(orm.count()), tags.name).limit(20).find();
    return rows.map(({ name }) => name);
  };
  const listTags = validate(
    { summary: "Lists the most used tags", responses: { 200: body({ tags: listOf(STRING) }) } },
    async (c) => c.json({ tags: await popularTags.getOrLoad("tags", countTags) }),
  );
  return new App<Variables>()
    .get("/articles", search)
    .get("/articles/feed", loggedIn, feed)
    .get("/tags", listTags);
}

function articleRoutes(db: orm.Database, popularTags: LruCache<string, string[]>) {
  const show = async (id: number, me: number) => {
    const [article] = await readArticles(db, me, eq(articles.id, id));
    return { article: found(article, "article") };
  };
  const setTags = async (tx: orm.Transaction, articleId: number, names: string[]) => {
    await tx.delete(tags).where(eq(tags.articleId, articleId)).run();
    await tx.insert(tags).values(names.map((name) => ({ articleId, name }))).run();
  };
  const forgetTags: Middleware = (_c, next) => next().finally(() => popularTags.clear());
  const create = validate({
    summary: "Publishes an article",
    json: body({ article: { ...all(DRAFT), ...some({ ...DRAFT, tagList: TAG_LIST }) } }),
    responses: { 201: ARTICLE },
  }, async (c, { json: { article: { tagList = [], ...draft } } }) => {
    const id = await db.transaction(async (tx) => {
      const values = { ...draft, slug: slugOf(draft.title), authorId: c.get("me") };
      const [row] = await tx.insert(articles).values(values).returning().find();
      await setTags(tx, row!.id, tagList);
      return row!.id;
    });
    return c.json(await show(id, c.get("me")), 201);
  });
  const change = validate({
    summary: "Changes an article",
    json: body({ article: some({ ...DRAFT, tagList: TAG_LIST }) }),
    responses: { 200: ARTICLE },
  }, async (c, { json: { article: { tagList, ...changes } } }) => {
    const row = await findArticle(db, c.param("slug"));
    checkAuthor(row, c.get("me"));
    const { title = row.title } = changes;
    const slug = title === row.title ? row.slug : slugOf(title);
    await db.transaction(async (tx) => {
      await tx.update(articles).set({ ...changes, slug }).where(eq(articles.id, row.id)).run();
      if (tagList !== undefined) await setTags(tx, row.id, tagList);
    });
    return c.json(await show(row.id, c.get("me")));
  });
  const remove = validate(
    { summary: "Deletes an article", responses: { 204: null } },
    async (c) => {
      const row = await findArticle(db, c.param("slug"));
      checkAuthor(row, c.get("me"));
      await db.delete(articles).where(eq(articles.id, row.id)).run();
      return c.body(null, 204);
    },
  );
  /** A handler that acts on the article in the path, and then shows it. */
  const handler = (summary: string, act?: (id: number, me: number) => PromiseLike<unknown>) =>
    validate({ summary, responses: { 200: ARTICLE } }, async (c) => {
      const { id } = await findArticle(db, c.param("slug"));
      await act?.(id, c.get("me"));
      return c.json(await show(id, c.get("me")));
    });
  const like = (articleId: number, userId: number) =>
    db.insert(favorites).values({ articleId, userId }).onConflict({}).run();
  const unlike = (id: number, me: number) =>
    db.delete(favorites).where(and(eq(favorites.articleId, id), eq(favorites.userId, me))).run();
  return new App<Variables>()
    .post("/", loggedIn, forgetTags, create)
    .get("/:slug", handler("Shows an article"))
    .put("/:slug", loggedIn, forgetTags, change)
    .delete("/:slug", loggedIn, forgetTags, remove)
    .post("/:slug/favorite", loggedIn, handler("Adds a favorite", like))
    .delete("/:slug/favorite", loggedIn, handler("Removes a favorite", unlike));
}

function commentRoutes(db: orm.Database) {
  const read = async (me: number, where: orm.Sql) => {
    const rows = await schema.find(db, "comments", {
      where,
      orderBy: [comments.id],
      columns: ["id", "body", "createdAt", "updatedAt"],
      with: { author: seenBy(me) },
    });
    return rows.map((row) => ({ ...row, author: profileOf(row.author) }));
  };
  const list = validate({
    summary: "Lists the comments on an article",
    responses: { 200: body({ comments: listOf(COMMENT) }) },
  }, async (c) => {
    const { id } = await findArticle(db, c.param("slug"));
    return c.json({ comments: await read(c.get("me"), eq(comments.articleId, id)) });
  });
  const create = validate({
    summary: "Comments on an article",
    json: body({ comment: all({ body: PROSE }) }),
    responses: { 200: body({ comment: COMMENT }) },
  }, async (c, { json }) => {
    const { id: articleId } = await findArticle(db, c.param("slug"));
    const values = { articleId, authorId: c.get("me"), body: json.comment.body };
    const [row] = await db.insert(comments).values(values).returning().find();
    const [comment] = await read(c.get("me"), eq(comments.id, row!.id));
    return c.json({ comment: found(comment, "comment") });
  });
  const remove = validate({
    summary: "Deletes a comment",
    params: body({ id: INTEGER }),
    responses: { 204: null },
  }, async (c, { params }) => {
    const { id } = await findArticle(db, c.param("slug"));
    const where = and(eq(comments.articleId, id), eq(comments.id, params.id));
    const row = await db.select().from(comments).where(where).first();
    checkAuthor(found(row, "comment"), c.get("me"));
    await db.delete(comments).where(where).run();
    return c.body(null, 204);
  });
  return new App<Variables, "/:slug">()
    .get("/", list)
    .post("/", loggedIn, create)
    .delete("/:id", loggedIn, remove);
}

/** The status and the messages for a client's mistake. Any other error is thrown again: a 500. */
function explain(error: unknown): [status: number, messages: string[]] {
  if (error instanceof web.ValidationError) {
    return [422, error.issues.map(({ path, message }) => `${path} ${message}`.trim())];
  }
  if (error instanceof HttpError && error.expose) return [error.status, [error.message]];
  if (error instanceof web.JwtError) return [401, ["The token is not valid"]];
  if (error instanceof orm.DatabaseError && error.code === "unique") {
    return [422, [`${error.column} is taken`]];
  }
  if (error instanceof orm.DatabaseError && error.code === "bad_value") {
    return [422, [error.message]];
  }
  throw error;
}

function apiRoutes(db: orm.Database, secret: string) {
  const jwt = { algorithm: "HS256", key: secret } as const;
  const sign = (id: number) =>
    web.signJwt({ sub: String(id), exp: Math.floor(Date.now() / 1_000) + LOGIN_SECONDS }, jwt);
  const identify: Middleware<Variables> = async (c, next) => {
    const token = /^Token (.+)$/.exec(c.req.headers.get("authorization") ?? "")?.[1];
    c.set("me", token === undefined ? GUEST : Number((await web.verifyJwt(token, jwt)).sub));
    return await next();
  };
  const popularTags = new LruCache<string, string[]>({ maxEntries: 1, ttlMs: 60_000 });
  const api = new App<Variables>()
    .use(web.cors(), web.bodyLimit({ maxBytes: 1_000_000 }), identify)
    .route("/api", accountRoutes(db, sign))
    .route("/api", listRoutes(db, popularTags))
    .route("/api/profiles/:username", profileRoutes(db))
    .route("/api/articles", articleRoutes(db, popularTags))
    .route("/api/articles/:slug/comments", commentRoutes(db));
  const scheme = { type: "apiKey", in: "header", name: "Authorization", description: "Token JWT" };
  const document = openApi(api, {
    title: "RealWorld",
    version: "1.0.0",
    responses: { default: ERRORS },
    logins: [{ middleware: identify, scheme, optional: true }, { middleware: loggedIn, scheme }],
  });
  return api
    .get("/openapi.json", (c) => c.json(document))
    .get("/docs", (c) => c.html(openApiPage(document)))
    .onError((error, c) => {
      const [status, messages] = explain(error);
      return c.json({ errors: { body: messages } }, status);
    });
}

/** Makes the application, and the tables that are missing. `secret` signs the tokens. */
export async function createRealWorld(
  db: orm.Database,
  secret: string,
): Promise<ReturnType<typeof apiRoutes>> {
  await pushSchema(db, Object.values(tables));
  return apiRoutes(db, secret);
}

if (import.meta.main) {
  const [url = "sqlite:realworld.db", port = "3000"] = Deno.args;
  await using db = orm.open(url);
  const app = await createRealWorld(db, Deno.env.get("JWT_SECRET") ?? crypto.randomUUID());
  const server = web.serve({ port: Number(port), signals: true }, app);
  console.log(`Listening on ${server.url}; the API is described at ${server.url}/docs`);
  await server.finished;
}
