/** The sign-in form, for a cluster with users. */

import { useState } from "preact/hooks";
import { sentence } from "../../../../host/base/usage-error.js";
import type { Login } from "./node.js";

interface Props {
  /** The node's message. */
  readonly reason: string;
  readonly onSignIn: (login: Login) => void;
}

export function SignIn({ onSignIn, reason }: Props) {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  return (
    <form
      class="card sign-in"
      aria-label="Sign in"
      onSubmit={(event) => {
        event.preventDefault();
        onSignIn({ name, password });
      }}
    >
      <h2>Sign in</h2>
      <p class="hint">{sentence(`${reason.charAt(0).toUpperCase()}${reason.slice(1)}`)}</p>
      <label>
        User
        <input
          value={name}
          required
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </label>
      <label>
        Password
        <input
          type="password"
          value={password}
          autocomplete="current-password"
          onInput={(event) => setPassword(event.currentTarget.value)}
        />
      </label>
      <button type="submit" class="primary">
        Sign in
      </button>
    </form>
  );
}
