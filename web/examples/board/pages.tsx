/** The pages. Everything in braces is escaped for its place, except `safeCss()` and `safeJs()`. */
import type { Database } from "@groundwork/orm";
import { type Child, safeCss, safeJs } from "@groundwork/web/jsx";
import type { FormState } from "@groundwork/web/middleware";
import { MIN_PASSWORD_LENGTH, NAME_PATTERN, NAME_RULE } from "./accounts.ts";
import { latestMessages, MAX_MESSAGE_LENGTH, type Message } from "./messages.ts";

const STYLE = safeCss(`
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui }
  body { max-width: 36rem; margin: 2rem auto; padding: 0 1rem }
  label { display: block; margin-block: 0.5rem }
  fieldset label { display: inline-block; width: 50%; vertical-align: top }
  textarea { display: block; width: 100%; box-sizing: border-box }
  [aria-invalid] { outline: 2px solid crimson }
  small { display: block; color: crimson }
  li { overflow-wrap: anywhere }
`);

/**
 * Runs in the browser. The server sends each new message as HTML that it has escaped. A job can run
 * late or twice, so the page may have the message already.
 */
const LIVE_UPDATES = safeJs(`
  const status = document.querySelector("#status");
  const socket = new WebSocket("/live");
  socket.onopen = () => status.textContent = "Live";
  socket.onclose = () => status.textContent = "Offline: reload the page";
  socket.onmessage = ({ data }) => {
    const item = document.createRange().createContextualFragment(data).firstChild;
    if (!document.getElementById(item.id)) document.querySelector("#messages").prepend(item);
  };
`);

function Layout({ title, children }: { title: string; children: Child }) {
  return (
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width" />
        <title>{title}</title>
        <style>{STYLE}</style>
      </head>
      <body>
        <h1>{title}</h1>
        {children}
      </body>
    </html>
  );
}

export function LoginPage({ name, problem }: { name?: string; problem?: string }) {
  return (
    <Layout title="Log in">
      {problem && <p role="alert">{problem}</p>}
      <form method="post" action="/login">
        <label>
          Name <input name="name" value={name} pattern={NAME_PATTERN} title={NAME_RULE} required />
        </label>
        <label>
          Password{" "}
          <input name="password" type="password" minlength={MIN_PASSWORD_LENGTH} required />
        </label>
        <button type="submit">Log in</button>{" "}
        <button type="submit" formaction="/signup">Sign up</button>
      </form>
    </Layout>
  );
}

/** Shows a stored profile, or a refused one as it was typed. */
export function ProfilePage({ form }: { form: FormState }) {
  return (
    <Layout title="Your profile">
      <form method="post" action="/profile">
        <label>
          Nickname <input {...form.input("nickname")} />
          <small>{form.error("nickname")}</small>
        </label>
        <label>
          About you <textarea {...form.field("about")}>{form.value("about")}</textarea>
          <small>{form.error("about")}</small>
        </label>
        <label>{form.checkbox("isAvailable")} Available for work</label>
        <fieldset>
          <legend>Skills (empty a row to remove it)</legend>
          {form.rows("skills", 1).map((row) => (
            <div key={row}>
              <label>
                Skill <input {...form.input(`${row}[name]`)} size={12} />
                <small>{form.error(`${row}[name]`)}</small>
              </label>
              <label>
                Years <input {...form.input(`${row}[years]`, "number")} />
                <small>{form.error(`${row}[years]`)}</small>
              </label>
            </div>
          ))}
          <small>{form.error("skills")}</small>
        </fieldset>
        <p>
          <button type="submit">Save</button> <a href="/">Cancel</a>
        </p>
      </form>
    </Layout>
  );
}

export function MessageItem({ message }: { message: Message }) {
  return (
    <li id={`message-${message.id}`}>
      <b>{message.author}</b>: {message.body}
    </li>
  );
}

/** An async component, for which `c.html()` waits. */
async function Messages({ db }: { db: Database }) {
  const messages = await latestMessages(db);
  return (
    <ul id="messages" aria-live="polite">
      {messages.map((message) => <MessageItem key={message.id} message={message} />)}
    </ul>
  );
}

export function BoardPage({ db, user }: { db: Database; user: string }) {
  return (
    <Layout title={`Hello, ${user}`}>
      <form method="post" action="/logout">
        <button type="submit">Log out</button> <a href="/profile">Edit your profile</a>{" "}
        <span id="status">Connecting</span>
      </form>
      <form method="post" action="/messages">
        <input type="hidden" name="token" value={crypto.randomUUID()} />
        <label>
          Message <input name="body" maxlength={MAX_MESSAGE_LENGTH} required autofocus />
        </label>
        <button type="submit">Post</button>
      </form>
      <Messages db={db} />
      <script type="module">{LIVE_UPDATES}</script>
    </Layout>
  );
}
