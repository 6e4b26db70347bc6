"""Certificates for the tests, made by the `openssl` program."""

import pathlib
import ssl
import subprocess
import time


class Authority:
    """An authority in `directory`, with NAME.crt and NAME.key for `server` and `client`."""

    def __init__(self, directory: pathlib.Path | str, key_kind: str = "ec") -> None:
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.new_key = "-newkey " + ("ec -pkeyopt ec_paramgen_curve:P-256" if key_kind == "ec"
                                     else key_kind)
        self.openssl(f"req -x509 {self.new_key} -nodes -subj /CN=authority -keyout ca.key "
                     "-out ca.crt -addext keyUsage=keyCertSign")  # Python 3.13 demands it
        self.issue("server", "serverAuth,clientAuth")
        self.issue("client", "clientAuth")

    def openssl(self, arguments: str) -> None:
        subprocess.run(["openssl", *arguments.split()], cwd=self.directory, check=True,
                       capture_output=True)

    def issue(self, name: str, uses: str, days: int = 2) -> None:
        """With 0 days, the certificate expires at once. OpenSSL 3.5 refuses fewer."""
        self.openssl(f"req -new {self.new_key} -nodes -subj /CN={name} -keyout {name}.key "
                     f"-out {name}.csr -addext extendedKeyUsage={uses} "
                     "-addext subjectAltName=IP:127.0.0.1,DNS:localhost")
        self.openssl(f"x509 -req -in {name}.csr -CA ca.crt -CAkey ca.key -days {days} "
                     f"-copy_extensions copy -out {name}.crt")

    def issue_until(self, name: str, end: float, signer: str | None = "ca",
                    is_authority: bool = False) -> None:
        """The certificate expires at that second since 1970. Without a signer, it signs itself."""
        (self.directory / "index").write_text("")
        (self.directory / "ca.cnf").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
            "default_md=sha256\npolicy=names\n[names]\ncommonName=supplied\n"
            "[authority]\nbasicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\n"
            "[leaf]\nsubjectAltName=IP:127.0.0.1\n")
        self.openssl(f"req -new {self.new_key} -nodes -subj /CN={name} -keyout {name}.key "
                     f"-out {name}.csr")
        signs = f"-cert {signer}.crt" if signer else "-selfsign"
        self.openssl(f"ca -batch -notext -config ca.cnf {signs} -keyfile {signer or name}.key "
                     f"-extensions {'authority' if is_authority else 'leaf'} -in {name}.csr "
                     f"-out {name}.crt -startdate 20200101000000Z "
                     f"-enddate {time.strftime('%Y%m%d%H%M%SZ', time.gmtime(end))}")

    def path(self, name: str) -> str:
        return str(self.directory / name)

    def options(self, name: str = "server") -> dict[str, str]:
        """For a Cluster."""
        return {"tls_cert_file": self.path(name + ".crt"), "tls_key_file": self.path(name + ".key"),
                "tls_ca_cert_file": self.path("ca.crt")}

    def flags(self) -> list[str]:
        """For redis-cli and redis-benchmark."""
        return ["--tls", "--cacert", self.path("ca.crt"), "--cert", self.path("client.crt"),
                "--key", self.path("client.key")]

    def client(self, name: str | None = "client") -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.path("ca.crt"))
        if name is not None:
            context.load_cert_chain(self.path(name + ".crt"), self.path(name + ".key"))
        return context
