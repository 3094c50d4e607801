/**
 * A plugin of Swagger UI that hides an operation's optional parameters behind a button, so that the request
 * body and the "Execute" button fit on one screen. A parameter with an example stays visible, because the
 * form sends it.
 */

/** Swagger UI keeps the document in Immutable.js collections. */
interface Parameters {
  readonly size: number;
  filter(keep: (parameter: ReadonlyMap<string, unknown>) => boolean): Parameters;
}

interface Props {
  readonly parameters: Parameters;
  readonly pathMethod: readonly string[];
}

interface System {
  readonly React: {
    createElement(type: unknown, props: object, ...children: unknown[]): unknown;
    useState(initial: boolean): [boolean, (next: boolean) => void];
  };
}

export function foldParameters({ React }: System): object {
  // The form keeps entered values when an operation is closed and reopened, and would send them even if they
  // were hidden. So an operation that was unfolded stays unfolded.
  const unfolded = new Set<string>();
  const parameters = (original: unknown) => (props: Props) => {
    const operation = props.pathMethod.join();
    const [isUnfolded, setUnfolded] = React.useState(unfolded.has(operation));
    const shown = props.parameters.filter((each) => isUnfolded || each.get('required') === true || each.has('example'));
    const hidden = props.parameters.size - shown.size;
    const onClick = (): void => {
      unfolded.add(operation);
      setUnfolded(true);
    };
    const label = `Show ${hidden} optional ${hidden === 1 ? 'parameter' : 'parameters'}`;
    return React.createElement(
      'div',
      { className: hidden > 0 ? 'folded' : undefined },
      hidden > 0 && React.createElement('button', { type: 'button', className: 'btn', onClick }, label),
      React.createElement(original, { ...props, parameters: shown }),
    );
  };
  return { wrapComponents: { parameters } };
}
