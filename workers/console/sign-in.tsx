/** The sign-in form, shown when the token is missing or invalid. */
import { enter, refusal } from "./session.ts";

export function SignIn() {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement).get("token");
    if (typeof given === "string" && given.trim() !== "") enter(given.trim().replace(/^Bearer\s+/i, ""));
  };
  return (
    <main class="alone">
      <form class="panel sign-in" onSubmit={submit}>
        <h1>Sign in</h1>
        {refusal.value && (
          <p role="alert" class="refused">
            {refusal.value.detail}
          </p>
        )}
        <label for="token">Token</label>
        <input id="token" name="token" type="password" autocomplete="off" spellcheck={false} required />
        <button type="submit" class="main">
          Sign in
        </button>
        <p class="hint">
          <code>mpreg console</code> prints a link that signs you in. <code>mpreg token --role operator</code> creates a
          token.
        </p>
      </form>
    </main>
  );
}
