"""With etcd's flags, a node gives clients and operators the behaviour that they know from etcd."""

from etcd_start_test import Deployment, yaml
from harness import main


def tokens_without_passwords_are_refused(programs):
    with Deployment(programs) as cluster:
        public = "jwt,sign-method=RS256,pub-key=issuer.pub"
        open(cluster.dir + "/empty.key", "w").close()
        for value in "", public, public + ",priv-key=", public + ",priv-key=empty.key":
            cluster.refuses([*cluster.words(), "--auth-token=" + value], "no passwords")
            cluster.refuses(cluster.write(yaml(cluster.place() | {"auth-token": f"'{value}'"})), "no passwords")
        cluster.serve(f"--auth-token={public},priv-key={cluster.ip_list}")


if __name__ == "__main__":
    main([
        tokens_without_passwords_are_refused,
    ])
