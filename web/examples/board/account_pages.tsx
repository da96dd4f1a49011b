/** The forms for accounts and organizations. Their fields have the names of Better Auth's API. */
import type { Child } from "@groundwork/std/web/jsx";
import { Layout } from "./layout.tsx";

interface Props {
  /** The query of the page's address, or the fields of a refused form. */
  values: Record<string, unknown>;
  /** The reason why the form was refused. */
  problem?: string;
}

/** The messages for the flags in the login page's query. */
const NOTICES = {
  sent: "Look for our link in your mail. A link to reset a password goes only to a known address.",
  changed: "Your password is changed. You can log in.",
};
const LOGIN_FAILED = "That did not work. Your provider may not have verified your address.";

function asText(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Returns the address of a page, which keeps the page to return to after a login. */
function withCallback(path: string, values: Props["values"]): string {
  return `${path}?${new URLSearchParams({ callbackURL: asText(values.callbackURL) })}`;
}

function Form(props: { action: string; button: string; problem?: string; children?: Child }) {
  // Better Auth puts a field's path before its message, as in "[body.email] Invalid email address".
  const problem = props.problem?.replace(/^\[body\.\w+\] /, "");
  return (
    <form method="post" action={props.action}>
      {problem && <p role="alert">{problem}</p>}
      {props.children}
      <button type="submit">{props.button}</button>
    </form>
  );
}

function Hidden({ name, value }: { name: string; value: unknown }) {
  return <input type="hidden" name={name} value={asText(value)} />;
}

function Name({ values }: Props) {
  return (
    <label>
      Name{" "}
      <input
        name="name"
        value={asText(values.name)}
        maxlength={100}
        pattern=".*\S.*"
        title="A name needs more than spaces"
        required
      />
    </label>
  );
}

function Email({ values }: Props) {
  return (
    <label>
      Email address <input name="email" type="email" value={asText(values.email)} required />
    </label>
  );
}

function NewPassword({ name }: { name: string }) {
  return (
    <label>
      New password{" "}
      <input name={name} type="password" autocomplete="new-password" minlength={8} required />
    </label>
  );
}

function Link({ href, children }: { href: string; children: Child }) {
  return (
    <p>
      <a href={href}>{children}</a>
    </p>
  );
}

export function SignUp({ values, problem }: Props) {
  return (
    <Layout title="Sign up">
      <Form action="/signup" button="Send a link" problem={problem}>
        <Hidden name="callbackURL" value={values.callbackURL} />
        <Email values={values} />
      </Form>
      <Link href={withCallback("/login", values)}>Log in</Link>
    </Layout>
  );
}

/** The page behind the mailed link of a sign-up. */
export function Welcome({ values, problem }: Props) {
  // This form has no field for the address.
  const advice = problem?.replace(" Use another email.", "");
  return (
    <Layout title="Create your account">
      <Form action="/welcome" button="Sign up" problem={advice}>
        <Hidden name="token" value={values.token} />
        <Hidden name="callbackURL" value={values.callbackURL} />
        <Name values={values} />
        <NewPassword name="password" />
      </Form>
      <p>
        If you have an account already, <a href={withCallback("/login", values)}>log in</a> or{" "}
        <a href="/forgot">reset your password</a>.
      </p>
      <Link href={withCallback("/signup", values)}>Get a new link</Link>
    </Layout>
  );
}

export function LogIn({ values, problem }: Props) {
  // Better Auth adds `error` to the query if a login through the provider fails.
  const hasFailed = "error" in values;
  const notice = Object.entries(NOTICES).find(([flag]) => flag in values)?.[1];
  return (
    <Layout title="Log in">
      {notice && !hasFailed && <p role="status">{notice}</p>}
      <Form action="/login" button="Log in" problem={hasFailed ? LOGIN_FAILED : problem}>
        <Hidden name="callbackURL" value={values.callbackURL} />
        <Email values={values} />
        <label>
          Password{" "}
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
      </Form>
      <Link href={withCallback("/signup", values)}>Sign up</Link>
      <Link href="/forgot">Reset your password</Link>
      {Deno.env.get("OIDC_ISSUER") && (
        <Form action="/oidc" button="Log in with single sign-on">
          <Hidden name="provider" value="oidc" />
          <Hidden name="callbackURL" value={values.callbackURL} />
        </Form>
      )}
    </Layout>
  );
}

export function Forgot({ values, problem }: Props) {
  return (
    <Layout title="Reset your password">
      <Form action="/forgot" button="Send a link" problem={problem}>
        <Email values={values} />
      </Form>
    </Layout>
  );
}

export function Reset({ values, problem }: Props) {
  return (
    <Layout title="Choose a password">
      <Form action="/reset" button="Save" problem={problem}>
        <Hidden name="token" value={values.token} />
        <NewPassword name="newPassword" />
      </Form>
      <Link href="/forgot">Get a new link</Link>
    </Layout>
  );
}

export function Create({ values, problem }: Props) {
  return (
    <Layout title="New organization">
      <Form action="/new" button="Create" problem={problem}>
        <Hidden name="slug" value={crypto.randomUUID()} />
        <Name values={values} />
      </Form>
      <Link href="/">Cancel</Link>
    </Layout>
  );
}

export function Invite({ values, problem }: Props) {
  return (
    <Layout title="Invite a member">
      <Form action="/invite" button="Invite" problem={problem}>
        <Hidden name="organizationId" value={values.organizationId} />
        <Hidden name="role" value="member" />
        <Email values={values} />
      </Form>
      <Link href="/">Cancel</Link>
    </Layout>
  );
}

export function Join({ values, problem }: Props) {
  return (
    <Layout title="You are invited">
      <Form action="/join" button="Accept the invitation" problem={problem}>
        <Hidden name="invitationId" value={values.invitationId ?? values.id} />
      </Form>
      <Link href="/">Cancel</Link>
    </Layout>
  );
}

export function LogOut({ problem }: Props) {
  return (
    <Layout title="Log out">
      <Form action="/logout" button="Log out" problem={problem} />
    </Layout>
  );
}
