"""The manual's steps for the Helm chart's secrets, with three restarts of a ring."""

from cluster import wait_until
from kubelet import Release
from on_machines import main


class Secrets(Release):
    def test_each_secret_changes_and_the_last_user_goes(self):
        old, new = "the secret that has leaked", 'the "new" secret of the bus'
        secret = self.secrets["own"] = {"cluster-secret": old, "password": "1", "user-app": "1"}
        self.install(existingSecret="own", users={"app": "+get"})
        self.assertEqual((self.cli("SET", "key", "kept"), self.logs_in("app", "1")), ("OK", {True}))

        secret |= {"accepted-secret": new, "password": "2", "user-app": "2"}
        self.restart()
        self.assertEqual(self.cli("ACL", "LOAD"), "OK")
        for user in "default", "app":
            self.assertEqual((self.logs_in(user, "1"), self.logs_in(user, "2")),
                             ({False}, {True}))

        secret |= {"cluster-secret": new, "accepted-secret": old}
        self.render(existingSecret="own")
        self.restart()
        self.assertEqual((self.cli("ACL", "LOAD"), self.logs_in("app", "2")), ("OK", {False}))

        secret["accepted-secret"] = ""
        self.restart()
        self.await_well()
        self.assertEqual((self.cli("GET", "key"), self.logs_in("app", "2")), ("kept", {False}))
        self.secrets["own"] = {**secret, "cluster-secret": old}
        self.render(existingSecret="own", nodes=4)
        thief = self.start_pod("cartwheel-3")
        wait_until(lambda: "its cluster-secret is another one" in thief.log(), thief.log)


if __name__ == "__main__":
    main()
