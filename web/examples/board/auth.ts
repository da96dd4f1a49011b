import { asPgPool, type PostgresPool } from "@groundwork/std/orm/postgres";
import { betterAuth } from "better-auth";
import { APIError, createAuthEndpoint, createAuthMiddleware } from "better-auth/api";
import { signJWT, verifyJWT } from "better-auth/crypto";
import { genericOAuth, organization } from "better-auth/plugins";
import { z } from "zod";
import { requireEnv } from "./env.ts";

export type Auth = ReturnType<typeof createAuth>;
type Send = (to: string, subject: string, text: string) => Promise<void>;

const BIGINT_OID = 20;
const LINK_TTL_SECONDS = 3_600;
const Name = z.string().max(100).regex(/\S/).optional();

/** Mails a signed link and creates no user, so a stranger cannot prepare someone's account. */
function createSignUpLinks(baseURL: string, send: Send) {
  const body = z.object({ email: z.email(), callbackURL: z.string() });
  const mailLink = createAuthEndpoint("/mail-link", { method: "POST", body }, async (c) => {
    const { email, callbackURL } = c.body;
    const token = await signJWT({ signUpAs: email }, c.context.secret, LINK_TTL_SECONDS);
    const query = new URLSearchParams({ token, callbackURL });
    await send(email, "Verify your address", `To sign up, open ${baseURL}/welcome?${query}`);
    return c.json({});
  });
  return { id: "sign-up-links", endpoints: { mailLink } };
}

/** Limits the names of users and organizations, and takes a sign-up's address from its link. */
const checkRequest = createAuthMiddleware(async (c) => {
  if (!Name.safeParse(c.body?.name).success) {
    throw new APIError("BAD_REQUEST", { message: "A name has 1 to 100 characters" });
  }
  if (c.path !== "/sign-up/email") return;

  const email = (await verifyJWT(c.body.token, c.context.secret))?.signUpAs;
  if (!email) throw new APIError("BAD_REQUEST", { message: "The link is invalid or has expired" });
  return { context: { body: { ...c.body, email } } };
});

function createProvider(issuer: string) {
  return genericOAuth({
    config: [{
      providerId: "oidc",
      discoveryUrl: `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`,
      clientId: requireEnv("OIDC_CLIENT_ID"),
      clientSecret: requireEnv("OIDC_CLIENT_SECRET"),
      scopes: ["openid", "email", "profile"],
      requireIdTokenVerification: true,
      // With an unverified address, anyone could claim an account before its owner signs up.
      mapProfileToUser: ({ name, email, emailVerified }) =>
        emailVerified && email ? { name: name || email } : { email: null },
    }],
  });
}

/** Sets up Better Auth on the application's pool. Its tables are in `tables.ts`. */
export function createAuth(pool: PostgresPool, baseURL: string, send: Send) {
  const issuer = Deno.env.get("OIDC_ISSUER");
  const providers = issuer ? [createProvider(issuer)] : [];
  const organizations = organization({
    sendInvitationEmail: ({ id, email, organization: { name } }) =>
      send(email, `Join ${name}`, `To accept the invitation, open ${baseURL}/join?id=${id}`),
  });

  // An integer() column is a bigint, which would be read as a string.
  const database = asPgPool(pool).on("connect", (c) => c.setTypeParser(BIGINT_OID, Number));

  return betterAuth({
    baseURL,
    database,
    secret: requireEnv("AUTH_SECRET", { minLength: 32 }),
    telemetry: { enabled: false },
    rateLimit: { enabled: false }, // it cannot see the client's address, so accounts.tsx has one
    onAPIError: { errorURL: "/login" },
    plugins: [createSignUpLinks(baseURL, send), organizations, ...providers],
    hooks: { before: checkRequest },
    databaseHooks: {
      user: {
        create: {
          // The link that checkRequest() asks for has verified the address.
          before: (_user, c) =>
            Promise.resolve({ data: c?.path === "/sign-up/email" ? { emailVerified: true } : {} }),
        },
      },
    },
    emailAndPassword: {
      enabled: true,
      revokeSessionsOnPasswordReset: true,
      sendResetPassword: ({ user, token }) =>
        send(user.email, "Reset your password", `Open ${baseURL}/reset?token=${token}`),
    },
  });
}
