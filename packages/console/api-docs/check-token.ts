/**
 * A plugin of Swagger UI that lets the node decide on a token. By itself, the dialog "Authorize" would say
 * "Authorized" to any text.
 */
import { pastedToken } from '#console/model/pasted-token';

export interface Session {
  /** Resolves with null if the node accepts the token, and otherwise with the reason for the user. */
  signIn(token: string): Promise<string | null>;
  signOut(): void;
}

interface System {
  readonly React: { createElement(type: string, props: object, text: string | undefined): unknown };
  readonly errActions: {
    newAuthErr(error: { readonly authId: string; readonly message: string }): void;
    clear(filter: { readonly authId: string }): void;
  };
}

/** The values of the dialog's form, by the name of their security scheme. */
interface Entered {
  readonly token?: { readonly value?: string };
}

/** The dialog shows the errors whose `authId` is the name of its security scheme. */
const SCHEME = { authId: 'token' };

export function checkToken(session: Session): (system: System) => object {
  const authorize = (original: (entered: Entered) => unknown, { errActions }: System) => {
    const check = async (entered: Entered): Promise<void> => {
      const value = pastedToken(entered.token?.value ?? '');
      errActions.clear(SCHEME);
      const message = await session.signIn(value);
      if (message === null) original({ token: { ...entered.token, value } });
      else errActions.newAuthErr({ ...SCHEME, message });
    };
    return (entered: Entered) => void check(entered);
  };
  const logout = () => () => session.signOut();
  return ({ React }) => {
    const authError = ({ error }: { readonly error: ReadonlyMap<string, string> }) =>
      React.createElement('div', { className: 'errors', role: 'alert' }, error.get('message'));
    return { components: { authError }, statePlugins: { auth: { wrapActions: { authorize, logout } } } };
  };
}
